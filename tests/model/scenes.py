"""Which subjects and which setting a seed gets. With few subjects, their steps meet often."""
import dataclasses

from model.world import SHARDS

# "single" is one server without --cluster.
DEFAULTS = {"servers": "single", "drives": SHARDS, "bucket": "plain", "peer": "godwit", "key": "root",
            "front": "none", "start": "plain", "card": "large", "full": "refuse", "source": "http"}
ALWAYS = ["health", "objects"]
ANY_BUCKET = ("plain", "versioned", "locked")
VERSIONED = ("versioned", "locked")
ANY_PEER = ("godwit", "godwit", "minio", "minio", "garage", "garage", "seaweedfs")
REMOTE = {"key": ("root", "root", "least"), "front": ("none", "none", "nginx")}
# What a subject or a value of the setting needs of this machine.
NEEDS = {"drives": {"mount"}, "small": {"mount"}, "minio": {"minio", "mc"}, "garage": {"garage"},
         "seaweedfs": {"weed"}, "nginx": {"nginx"}, "proxies": {"nginx"}, "mqtt": {"mosquitto", "mosquitto_pub"}}


@dataclasses.dataclass
class Scene:
    """A history has all @subjects, up to two of the @guests, and one value of each of the @choices."""
    subjects: str
    guests: str
    choices: dict


SCENES = [
    Scene("erasure backups", "rights buckets", {"bucket": ANY_BUCKET}),
    Scene("erasure locks", "backups policies", {"bucket": ["locked"]}),
    Scene("policies", "erasure buckets events",
          {"bucket": VERSIONED, "start": ("plain", "apply"), "servers": ("single", "single", 3)}),
    Scene("rights buckets", "events", {"bucket": ANY_BUCKET}),
    Scene("remotes links erasure", "locks proxies policies",
          {"bucket": VERSIONED, "peer": ("godwit", "minio") * 3 + ("seaweedfs",), **REMOTE}),
    Scene("remotes classes following", "proxies erasure", {"servers": [1], "peer": ANY_PEER, **REMOTE}),
    Scene("remotes migration", "proxies", {"peer": ("minio",) * 3 + ANY_PEER, **REMOTE}),
    Scene("sites rights", "buckets", {"bucket": ["versioned"]}),
    Scene("sites erasure", "locks", {"bucket": VERSIONED}),
    Scene("devices", "", {"card": ("large", "small"), "full": ("refuse", "oldest", "drop"),
                          "source": ("http", "mqtt")}),
    Scene("views drives", "root_key certificates", {"servers": ("single", 1), "drives": (6, 8)}),
    Scene("views servers", "clocks root_key certificates", {"servers": (1, 2, 3, 3), "drives": [2]}),
    Scene("views servers drives", "clocks", {"servers": [3], "drives": (2, 2, 3)}),
]


def needs(subjects, setting):
    return set().union(*(NEEDS.get(word, ()) for word in [*subjects, *setting.values()]))


def draw(dice, wanted=(), lacking=()):
    """Returns subjects, among them one of the @wanted, and a setting that needs nothing @lacking."""
    for scene in dice.choices(SCENES, k=1000):
        guests = scene.guests.split()
        subjects = ALWAYS + scene.subjects.split() + dice.sample(guests, min(len(guests), dice.randrange(3)))
        setting = {name: dice.choice(values) for name, values in scene.choices.items()}
        if set(wanted or subjects) & set(subjects) and not needs(subjects, setting) & set(lacking):
            return subjects, setting
    raise ValueError(f"no history with {' or '.join(wanted)} can run here")
