"""A reverse proxy that is put in front of a remote that is in use."""
from model.rules import Scope, need, step
from model.subjects.remotes import put_nginx_in_front

SCOPE = Scope(requires="remotes", needs={"proxies": "nginx"},
              excused={"proxies with front=nginx": "That remote has its proxy from the start."})


@step(weight=2)
def add_proxy(w):
    need(not w.remotes.has_proxy)
    put_nginx_in_front(w)
