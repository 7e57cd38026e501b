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


def handler_of_its_own_signal():
    got = []
    previous = signal.signal(signal.SIGUSR1, lambda number, _: got.append(number))
    try:
        os.kill(os.getpid(), signal.SIGUSR1)
        signal.raise_signal(signal.SIGUSR1)
    finally:
        signal.signal(signal.SIGUSR1, previous)
    return got, signal.getsignal(signal.SIGUSR1)


def waits_for_its_timer():
    timer = threading.Timer(0.001, int)
    timer.start()
    timer.join()
    return timer.is_alive(), timer in threading.enumerate()
