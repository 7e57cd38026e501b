"""The process: its identity, its threads, its signals and its children."""

import os
import signal
import subprocess
import sys
import threading


def threads_share_the_process_id():
    found = []
    thread = threading.Thread(target=lambda: found.append(os.getpid()))
    thread.start()
    thread.join()
    return found == [os.getpid()]


def process_sees_only_its_own_threads():
    for each in threading.enumerate():
        if each is not threading.current_thread() and not each.daemon:
            each.join(0.1)
    return threading.enumerate() == [threading.current_thread()], threading.active_count()


def signal_to_one_thread():
    """Signal 0 only checks that the thread exists."""
    return signal.pthread_kill(threading.main_thread().ident, 0)


def child_process():
    return subprocess.run([sys.executable, "-S", "-c", ""], check=False).returncode
