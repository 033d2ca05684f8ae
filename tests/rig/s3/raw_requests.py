"""Requests made by hand: the head of a PUT, a form upload and an unsigned GET."""
import urllib.error
import urllib.request

from rig.s3.s3http import head_bytes
from rig.s3.sigv4 import UNSIGNED


def put_head(raw, bucket, key="k", length=None, headers=(), payload=UNSIGNED):
    """A signed PUT head with this Content-Length, which is not signed."""
    head = raw.signed_head("PUT", f"/{bucket}/{key}", headers, payload)
    if length is not None:
        head.append(("Content-Length", str(length)))
    return head_bytes("PUT", f"/{bucket}/{key}", head)


def form_body(fields, content, filename="f.txt", boundary="XbX", tail=""):
    out = b""
    for name, value in fields.items():
        out += (f"--{boundary}\r\nContent-Disposition: form-data; "
                f'name="{name}"\r\n\r\n{value}\r\n').encode()
    if content is not None:
        out += (f"--{boundary}\r\nContent-Disposition: form-data; "
                f'name="file"; filename="{filename}"\r\n'
                "Content-Type: text/plain\r\n\r\n").encode()
        out += content + b"\r\n"
    return out + f"--{boundary}--\r\n{tail}".encode()


def post_form(raw, bucket, fields, content, **more):
    body = form_body(fields, content, **more)
    return raw.request(
        "POST", bucket, sign=False, body=body,
        extra=[("Content-Type", "multipart/form-data; boundary=XbX")])


def get(store, path, **headers):
    request = urllib.request.Request(store.console_endpoint + path, headers=headers)
    try:
        return urllib.request.urlopen(request)
    except urllib.error.HTTPError as error:
        return error
