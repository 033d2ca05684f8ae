"""A relay that puts MinIO into the company's calendar.

A static Go program keeps the real date, and MinIO refuses signatures from another month. So the relay
signs each request again, and moves the dates of each answer. All else is MinIO's own.
"""
import datetime
import email.utils
import http.client
import http.server
import re
import ssl
import threading

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

XML_DATE = re.compile(rb"(<(?:LastModified|Initiated|CreationDate)>)([-\dT:]{19})")


class Exchange(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def ask_minio(self):
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            raise ConnectionAbortedError
        request = AWSRequest(self.command, f"http://{self.server.minio}{self.path}", dict(self.headers), body)
        S3SigV4Auth(self.server.credentials, "s3", "us-east-1").add_auth(request)
        connection = http.client.HTTPConnection(self.server.minio)
        connection.request(self.command, self.path, body, dict(request.headers))
        return connection.getresponse()

    def move_xml_date(self, match):
        moved = self.server.company_time(datetime.datetime.fromisoformat(match[2].decode() + "+00:00"))
        return match[1] + moved.strftime("%FT%T").encode()

    def relay(self):
        reply = self.ask_minio()
        body = XML_DATE.sub(self.move_xml_date, reply.read())
        self.send_response_only(reply.status)
        for name, value in reply.getheaders():
            if name in ("Date", "Last-Modified"):
                moved = self.server.company_time(email.utils.parsedate_to_datetime(value))
                value = email.utils.format_datetime(moved, usegmt=True)
            if name == "Transfer-Encoding":
                name, value = "Content-Length", len(body)
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay


class Relay(http.server.ThreadingHTTPServer):
    """@company_time turns a real time into the one that the company's clocks showed then."""
    request_queue_size = 128

    def __init__(self, address, certificate, key, minio, keys, company_time):
        super().__init__((address, 0), Exchange)
        self.minio, self.credentials, self.company_time = minio, Credentials(*keys), company_time
        self.url = f"https://{address}:{self.server_port}"
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        """Both ends lose power in the middle of requests."""
