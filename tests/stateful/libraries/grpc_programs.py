"""Programs that yield what grpcio shows them. Each gets the address of an etcd."""

import asyncio
import re
import threading
import time
from queue import Queue

import grpc
from aetcd import rpc

GET = rpc.RangeRequest(key=b"a")
INVALID = rpc.RangeRequest()
RENEW = rpc.LeaseKeepAliveRequest(ID=8)
WATCH = rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=b"never"))

TIMED_OUT = (grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.UNKNOWN)
"""A real etcd knows the deadline too, and its error may come first."""

TOO_LARGE = (grpc.StatusCode.RESOURCE_EXHAUSTED, grpc.StatusCode.INTERNAL)
"""The failure of a write races with the status that explains it."""

SEND_LIMIT = "grpc.max_send_message_length"
RECEIVE_LIMIT = "grpc.max_receive_message_length"


def shown(result):
    if isinstance(result, grpc.RpcError):
        return result.code(), result.details()
    if isinstance(result, BaseException):
        return type(result).__name__, str(result)
    return type(result).__name__ if hasattr(result, "DESCRIPTOR") else result


def outcome(function, *arguments, **options):
    try:
        return shown(function(*arguments, **options))
    except Exception as error:
        return "raises", shown(error)


async def awaited(awaitable):
    try:
        return shown(await awaitable)
    except (Exception, asyncio.CancelledError) as error:
        return "raises", shown(error)


def flags(call):
    return call.done(), call.running(), call.is_active(), call.cancelled()


def ending(call):
    """Return all that a blocking call says about its end."""
    results = [outcome(each) for each in (call.code, call.details, call.result, call.exception)]
    has_traceback = outcome(lambda: call.traceback() is not None)
    return results, has_traceback, flags(call), call.trailing_metadata(), call.cancel()


def futures(address):
    with grpc.insecure_channel(address) as channel:
        kv = rpc.KVStub(channel)
        for request in (GET, INVALID):
            call = kv.Range.future(request=request)
            yield isinstance(call, grpc.Future), call.time_remaining(), ending(call)
            yield call.initial_metadata(), call.add_callback(int), outcome(next, call)
        call = kv.Range.future(GET, timeout=60)
        while not call.done():
            pass
        yield round(call.time_remaining(), -1), outcome(call.result, 0)
        yield outcome(kv.Range, GET, timeout=-1)[1][0]
        yield outcome(kv.Range, "text"), outcome(kv.Range.future, None)
        yield outcome(kv.Range, GET, deadline=1)[1][0]
    yield outcome(kv.Range, GET)


def callbacks(address):
    ended = Queue()
    with grpc.insecure_channel(address) as channel:
        watches = rpc.WatchStub(channel)
        call = watches.Watch(iter([WATCH]), timeout=0.1)
        call.add_done_callback(lambda _: 1 / 0)
        call.add_done_callback(lambda done: ended.put((done is call, threading.current_thread())))
        yield call.add_callback(lambda: ended.put("last"))
        is_same, thread = ended.get(timeout=20)
        yield is_same, thread is threading.current_thread(), ended.get(timeout=20)
        yield call.code() in TIMED_OUT
        call.add_done_callback(lambda _: ended.put("at once"))
        yield ended.get_nowait()
        calls = [watches.Watch(iter([WATCH])) for _ in range(2)]
        for each in calls:
            each.add_done_callback(lambda done: ended.put((done.code(), threading.get_ident())))
            next(each)
        calls[0].cancel()
        first = ended.get(timeout=20)
    yield first[0], ended.get(timeout=20) == first


def streams(address):
    def failing():
        yield RENEW
        raise OSError

    with grpc.insecure_channel(address) as channel:
        renew = rpc.LeaseStub(channel).LeaseKeepAlive
        call = renew(request_iterator=iter([RENEW, RENEW]))
        time.sleep(0.1)
        yield flags(call), outcome(call.next), outcome(next, call), ending(call)
        for requests in (failing(), [RENEW], iter(["text"])):
            yield outcome(list, renew(requests))[1][0]
        late = renew(iter([RENEW]), timeout=0.1)
        time.sleep(0.2)
        yield outcome(list, late)[1][0] in TIMED_OUT
        cancelled, closed = (rpc.WatchStub(channel).Watch(iter([WATCH])) for _ in range(2))
        yield cancelled.initial_metadata(), flags(cancelled), outcome(next, closed)
        yield outcome(cancelled.result, 0.01), outcome(cancelled.exception, timeout=0)
        yield cancelled.cancel(), outcome(next, cancelled), ending(cancelled)
    yield ending(closed)


class Recorder(grpc.UnaryUnaryClientInterceptor):
    def __init__(self):
        self.codes = Queue()

    def intercept_unary_unary(self, continuation, details, request):
        call = continuation(details, request)
        call.add_done_callback(lambda done: self.codes.put(shown(done.exception())))
        return call


def interceptors(address):
    recorder = Recorder()
    with grpc.intercept_channel(grpc.insecure_channel(address), recorder) as channel:
        kv = rpc.KVStub(channel)
        for request in (GET, INVALID):
            yield outcome(kv.Range, request), recorder.codes.get(timeout=20)
            yield outcome(kv.Range.future(request).result), recorder.codes.get(timeout=20)


def connectivity(address):
    states = Queue()
    lock = threading.Lock()

    def note(state):
        with lock:
            if state is not grpc.ChannelConnectivity.CONNECTING:
                states.put(state)

    with grpc.insecure_channel(address) as channel:
        with lock:
            channel.subscribe(note)
        yield states.get(timeout=20)
        rpc.KVStub(channel).Range(GET)
        yield states.get(timeout=20)
        channel.unsubscribe(note)


def without_size(result):
    """The size of a response depends on the IDs in its header."""
    return re.sub(r"max \(\d+ vs", "max (N vs", repr(result))


def limits(address):
    put = rpc.PutRequest(key=b"limited", value=b"x" * 200)
    for options in (
        [(SEND_LIMIT, put.ByteSize()), (RECEIVE_LIMIT, -1)],
        [(SEND_LIMIT, put.ByteSize() - 1)],
        [(RECEIVE_LIMIT, 100), (RECEIVE_LIMIT, 1000)],
        [(RECEIVE_LIMIT, "100"), (SEND_LIMIT, -1)],
        [(RECEIVE_LIMIT, 0)],
        [(SEND_LIMIT, 1)],
    ):
        with grpc.insecure_channel(address, options) as channel:
            kv = rpc.KVStub(channel)
            yield options, without_size(outcome(kv.Put, put))
            yield without_size(outcome(kv.Range, rpc.RangeRequest(key=put.key)))
            yield without_size(outcome(next, rpc.WatchStub(channel).Watch(iter([WATCH]))))


def large_messages(address):
    def watch(channel, **options):
        request = rpc.WatchCreateRequest(key=b"k", range_end=b"l", **options)
        responses = rpc.WatchStub(channel).Watch(iter([rpc.WatchRequest(create_request=request)]))
        next(responses)
        return responses

    def sizes(responses, count):
        return [
            (len(each.events), each.fragment)
            for _, each in zip(range(count), responses, strict=False)
        ]

    everything = rpc.RangeRequest(key=b"k", range_end=b"l")
    with grpc.insecure_channel(address) as channel:
        kv = rpc.KVStub(channel)
        live = watch(channel)
        puts = [rpc.PutRequest(key=b"k%d" % each, value=b"x" * 900_000) for each in range(5)]
        first = min(kv.Put(each).header.revision for each in puts)
        yield without_size(outcome(kv.Range, everything)), sizes(live, 5)
        yield without_size(outcome(next, watch(channel, start_revision=first)))
        yield sizes(watch(channel, start_revision=first, fragment=True), 3)
        for value in (b"\xff" + b"x" * 1_000_000, b"x" * 1_600_000, b"x" * 2_100_000):
            yield outcome(kv.Put, rpc.PutRequest(key=b"large", value=value))
    with grpc.insecure_channel(address, [(RECEIVE_LIMIT, 5_000_000)]) as channel:
        yield rpc.KVStub(channel).Range(everything).count


def in_a_loop(program):
    async def collect(address):
        async with grpc.aio.insecure_channel(address) as channel:
            return [each async for each in program(channel)]

    def run(address):
        return asyncio.run(collect(address))

    run.__name__ = program.__name__
    return run


async def aio_ending(call):
    metadata = len(await call.initial_metadata()), len(await call.trailing_metadata())
    connection = await awaited(call.wait_for_connection())
    return await call.code(), await call.details(), metadata, connection, call.cancelled()


@in_a_loop
async def aio_unary_calls(channel):
    kv = rpc.KVStub(channel)
    for request in (GET, INVALID):
        ended = []
        call = kv.Range(request, timeout=60)
        call.add_done_callback(ended.append)
        yield isinstance(call, grpc.aio.UnaryUnaryCall), call.done(), await call.code()
        yield ended == [call], round(call.time_remaining(), -1), await aio_ending(call)
        yield await awaited(call), await awaited(call), call.cancel()
    call = kv.Range(GET)
    call.add_done_callback(ended.append)
    yield call.cancel(), len(ended), await awaited(call), await aio_ending(call)
    yield outcome(kv.Range, GET, 5)[1][0], (await awaited(kv.Range(GET, timeout=-1)))[1][0]
    yield await awaited(kv.Range("text"))


@in_a_loop
async def aio_streams(channel):
    async def failing():
        yield RENEW
        raise OSError

    renew = rpc.LeaseStub(channel).LeaseKeepAlive
    call = renew()
    yield await awaited(call.write(RENEW)), await awaited(call.read()), outcome(aiter, call)
    await call.write(RENEW)
    await call.done_writing()
    yield await awaited(call.write(RENEW)), await awaited(call.read())
    yield await call.read(), await aio_ending(call), await awaited(call.write(RENEW))
    yield await awaited(call.done_writing())
    call = renew([RENEW])
    yield await awaited(call.write(RENEW)), await awaited(call.done_writing())
    yield aiter(call) is aiter(call), await awaited(call.read())
    yield [shown(each) async for each in call], await call.read()
    yield await aio_ending(renew(failing()))
    yield await awaited(renew().write("text"))
    call = rpc.WatchStub(channel).Watch(timeout=0.1)
    ended = asyncio.Event()
    call.add_done_callback(lambda _: ended.set())
    await ended.wait()
    yield await call.code() in TIMED_OUT, await awaited(call.write(WATCH))
    call = rpc.WatchStub(channel).Watch()
    yield await awaited(asyncio.wait_for(call.code(), 0.01)), call.done()
    yield await awaited(asyncio.wait_for(call.read(), 0.01)), await aio_ending(call)


@in_a_loop
async def aio_closing(channel):
    yield channel.get_state(), channel.get_state(try_to_connect=True)
    await channel.channel_ready()
    yield channel.get_state()
    kv = rpc.KVStub(channel)
    quick = kv.Range(GET)
    endless = rpc.WatchStub(channel).Watch()
    yield await awaited(channel.close(-1))
    await channel.close(grace=0.2)
    yield await awaited(quick), await aio_ending(endless), channel.get_state()
    yield outcome(kv.Range, GET), await awaited(channel.channel_ready())


def aio_limits(address):
    async def use(options):
        async with grpc.aio.insecure_channel(address, options) as channel:
            unary = without_size(await awaited(rpc.KVStub(channel).Range(GET)))
            call = rpc.WatchStub(channel).Watch([WATCH])
            return unary, (await awaited(call.read()))[1][0] in TOO_LARGE

    for name in (SEND_LIMIT, RECEIVE_LIMIT):
        yield asyncio.run(use({name: 1}.items()))


def aio_loops(address):
    async def connect():
        return rpc.KVStub(grpc.aio.insecure_channel(address))

    async def put(kv):
        try:
            return shown(await kv.Put(rpc.PutRequest(key=b"loops")))
        except RuntimeError as error:
            return "different loop" in str(error) or str(error)

    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    kv = loop.run_until_complete(connect())
    yield loop.run_until_complete(put(kv)), shown(loop.run_until_complete(kv.Range(GET)))
    yield asyncio.run(put(kv))
    with grpc.insecure_channel(address) as channel:
        yield rpc.KVStub(channel).Range(rpc.RangeRequest(key=b"loops")).kvs[0].version
    loop.run_until_complete(asyncio.sleep(0.1))
    asyncio.set_event_loop(loop)
    outside = rpc.KVStub(grpc.aio.insecure_channel(address))
    yield loop.run_until_complete(put(outside))
    loop.close()
    yield asyncio.run(put(outside))


KEYS = [
    *(
        "b/" + each
        for each in ("\x7f", "\x80", "ÿ", "Ā", "п", "поле", "р", "山", "\ud7ff", "\ue000")
    ),
    *("b/" + each for each in ("\U0010fe80", "\U0010ff80", "\U0010ffff", "\U0010ffffa")),
]
BYTE_KEYS = [
    *(each.encode() for each in KEYS),
    *(b"b/" + each for each in (b"\x80", b"\xd0", b"\xd0\xc0", b"\xd1", b"\xed\xa0\x80", b"\xff")),
]


def byte_order(address):
    def keys(start, end, **options):
        found = kv.Range(rpc.RangeRequest(key=start, range_end=end, **options))
        return [(each.key, each.value) for each in found.kvs]

    with grpc.insecure_channel(address) as channel:
        kv = rpc.KVStub(channel)
        bounds = {"key": b"b/\xd0\xbf", "range_end": b"b/\xd0\xc0"}
        create = rpc.WatchRequest(create_request=rpc.WatchCreateRequest(**bounds))
        watch = rpc.WatchStub(channel).Watch(iter([create]))
        next(watch)
        pairs = zip(BYTE_KEYS, reversed(BYTE_KEYS), strict=True)
        puts = [rpc.RequestOp(request_put=rpc.PutRequest(key=k, value=v)) for k, v in pairs]
        kv.Txn(rpc.TxnRequest(success=puts))
        yield [each.kv.key for each in next(watch).events]
        yield keys(b"b/", b"b0"), keys(b"b/", b"b0", sort_target="VALUE", sort_order="DESCEND")
        yield keys(b"b/\xc3\xbf", b"b/\xc3\xc0"), keys(b"b/\x7f", b"b/\x80"), keys(b"b/\xd1", b"b0")
        for value in (b"b/\xd0\xc0", b"b/\xff\x00"):
            is_less = rpc.Compare(key=b"b/\xff", target="VALUE", result="LESS", value=value)
            is_greater = rpc.Compare(key=b"b/\x7f", target="VALUE", result="GREATER", value=value)
            yield [kv.Txn(rpc.TxnRequest(compare=[e])).succeeded for e in (is_less, is_greater)]
        yield kv.DeleteRange(rpc.DeleteRangeRequest(**bounds)).deleted


PROGRAMS = [
    futures,
    callbacks,
    streams,
    interceptors,
    connectivity,
    limits,
    large_messages,
    aio_unary_calls,
    aio_streams,
    aio_closing,
    aio_limits,
    aio_loops,
    byte_order,
]
