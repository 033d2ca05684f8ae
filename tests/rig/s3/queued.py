"""Requests that wait in the sockets of a server that stands still, and are the first that it sees afterwards."""
import concurrent.futures
import contextlib
import threading


def answers_on_waking(connect, requests, wake):
    """Calls each of @requests with a connection from @connect, and @wake once all have been sent."""
    sent = threading.Barrier(len(requests), action=wake, timeout=60)

    def ask(request):
        with contextlib.closing(connect()) as line:
            receive = line.getresponse

            def receive_later():
                sent.wait()
                return receive()

            line.getresponse = receive_later
            return request(line)

    with concurrent.futures.ThreadPoolExecutor(len(requests)) as pool:
        return list(pool.map(ask, requests))
