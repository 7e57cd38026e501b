"""Pairs of sockets, pipes, and ``select``."""

import os
import selectors
import socket
import threading
from contextlib import contextmanager
from select import POLLIN, poll, select

LARGE = 2**21


@contextmanager
def _pair(later=lambda right: None, kind=socket.SOCK_STREAM):
    """Yield one end. A thread soon calls ``later`` with the other."""
    left, right = socket.socketpair(type=kind)
    timer = threading.Timer(0.002, later, [right])
    with left, right:
        timer.start()
        yield left
        timer.join()


def _greet(sock):
    sock.sendall(b"hi")


def _drain(sock):
    size = 0
    while size < LARGE:
        size += len(sock.recv(LARGE))
    sock.sendall(b"%d" % size)


def _error_of(function, *arguments):
    try:
        function(*arguments)
    except (OSError, ValueError) as error:
        return type(error)
    return None


def read_waits_for_a_thread():
    with _pair(_greet) as sock:
        return sock.recv(9, socket.MSG_PEEK), sock.recv(9)


def read_times_out():
    with _pair() as sock:
        sock.settimeout(0.002)
        return _error_of(sock.recv, 1)


def read_without_blocking():
    with _pair() as sock:
        with_flag = _error_of(sock.recv, 1, socket.MSG_DONTWAIT)
        sock.setblocking(False)
        return with_flag, _error_of(sock.recv, 1)


def read_waits_for_all():
    def send_twice(sock):
        _greet(sock)
        threading.Event().wait(0.002)
        _greet(sock)

    with _pair(send_twice) as sock:
        return sock.recv(4, socket.MSG_WAITALL)


def datagram_is_awaited():
    with _pair(_greet, socket.SOCK_DGRAM) as sock:
        return sock.recvfrom(9)[0]


def other_reads_wait_too():
    buffer = bytearray(2)
    with _pair(_greet) as sock:
        sock.recvfrom_into(buffer)
    with _pair(_greet) as sock:
        return buffer, sock.recvmsg(9)[0]


def end_of_stream():
    with _pair(lambda right: right.shutdown(socket.SHUT_WR)) as sock:
        return sock.recv(1)


def large_send_waits_for_the_reader():
    with _pair(_drain) as sock:
        sock.sendall(bytes(LARGE))
        return sock.recv(9)


def large_send_with_a_timeout():
    with _pair(_drain) as sock:
        sock.settimeout(600)
        sock.sendall(bytes(LARGE))
        return sock.recv(9)


def large_send_times_out():
    with _pair() as sock:
        sock.settimeout(0.002)
        return _error_of(sock.sendall, bytes(LARGE))


def file_of_a_socket():
    with _pair(lambda right: right.sendall(b"a\nb\n")) as sock, sock.makefile() as file:
        return file.readline(), file.readline()


def imported_select_waits_for_a_thread():
    with _pair(_greet) as sock:
        return select([sock], [], [], 600) == ([sock], [], [])


def select_times_out():
    with _pair() as sock:
        is_writable = select([sock], [sock], [], 0) == ([], [sock], [])
        return select([sock], [], [], 0.002), is_writable, _error_of(select, [], [], [], -1)


def imported_poll_waits_for_a_thread():
    with _pair(_greet) as sock:
        poller = poll()
        poller.register(sock, POLLIN)
        return [events for _, events in poller.poll(600_000)]


def selector_waits_for_a_pipe():
    reading, writing = os.pipe()
    with selectors.DefaultSelector() as selector:
        selector.register(reading, selectors.EVENT_READ, "pipe")
        threading.Timer(0.002, os.write, [writing, b"x"]).start()
        found = [(key.data, events) for key, events in selector.select(600)]
    os.close(reading)
    os.close(writing)
    return found


def ports_by_name():
    def address_of(port):
        try:
            return socket.getaddrinfo("127.0.0.1", port, type=socket.SOCK_STREAM)[0][4]
        except socket.gaierror as error:
            return error.errno

    return [address_of(each) for each in ("http", b"http", "81", None, "no-such-service")]
