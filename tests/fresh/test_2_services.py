"""Goal: the packages run under systemd as the manual says, and so do the manual's
mounts and its script for NetworkManager. Method: an ordinary user types the
commands in a virtual machine. Each test continues where the previous one ended.
"""
import re
import shlex
import textwrap

DATA = "/var/lib/godwit"
CLIENT = f"sudo AWS_SHARED_CREDENTIALS_FILE={DATA}/credentials godwit"
SECURE = (f"sudo AWS_SHARED_CREDENTIALS_FILE={DATA}/credentials "
          f"GODWIT_CA_BUNDLE={DATA}/identity/ca.crt GODWIT_ENDPOINT=https://127.0.0.1:9000 godwit")


def edit(machine, command, lines):
    """Runs @command with an editor that adds @lines near the top of the file."""
    machine.write("/tmp/lines", lines)
    machine.write("/tmp/editor", '#!/bin/sh\nsed -i "2r /tmp/lines" "$1"\n', "755")
    # systemctl wants a terminal, which script(1) provides.
    machine.sh("SUDO_EDITOR=/tmp/editor script -qec " + shlex.quote(
        command.replace("sudo ", "sudo SYSTEMD_EDITOR=/tmp/editor ")) + " /dev/null")


def complaints(machine, unit):
    return re.findall(r".*(?:level=error|not permitted|Permission denied|Failed).*",
                      machine.sh(f"sudo journalctl -u {unit} -o cat"))


def test_the_package_becomes_a_service(docs, machine):
    machine.receive_packages()
    machine.sh(docs.take("INSTALL.md", "sudo apt install ./build/"), typed="y\n")
    edit(machine, docs.take("INSTALL.md", "sudoedit"), "region = us-east-1\n")
    machine.sh(docs.take("INSTALL.md", "sudo systemctl enable"))
    machine.until(f"sudo godwit status --data {DATA}")
    machine.sh(f"{CLIENT} mb photos; head -c 3M /dev/urandom > cat.jpg; "
               f"{CLIENT} cp cat.jpg s3://photos/; {CLIENT} cat s3://photos/cat.jpg | cmp cat.jpg")
    assert complaints(machine, "godwit") == []


def test_a_bucket_is_mounted(docs, machine):
    key, secret = re.findall(r"= (\S+)", machine.sh(f"sudo grep ^aws_ {DATA}/credentials"))
    machine.sh("umask 077; cat > ~/.passwd-s3fs", typed=f"{key}:{secret}\n")
    machine.sh("rclone config create store s3 provider=Other endpoint=http://127.0.0.1:9000 "
               f"access_key_id={key} secret_access_key={secret}")
    machine.sh("sudo install -d -o $USER /mnt/photos")
    for program in "s3fs", "rclone":
        machine.sh(f"({docs.take('APPS.md', program)}) > mount.log 2>&1 &")
        machine.until("mountpoint /mnt/photos")
        machine.sh(f"cmp cat.jpg /mnt/photos/cat.jpg; cp cat.jpg /mnt/photos/{program}.jpg")
        machine.until(f"{CLIENT} cat s3://photos/{program}.jpg | cmp cat.jpg")
        machine.sh("fusermount3 -u /mnt/photos")


def test_an_upgrade_restarts_the_service(docs, machine):
    pid = "systemctl show -P MainPID godwit"
    before = machine.sh(pid)
    machine.sh("dpkg-deb -R build/godwit_*.deb next; "
               "sed -i 's/^Version: .*/Version: 99/' next/DEBIAN/control; "
               "dpkg-deb --root-owner-group -Znone -b next godwit_0.9.0_amd64.deb")
    machine.sh(docs.take("UPGRADE.md", "sudo apt install ./godwit_"))
    assert machine.sh(pid) not in (before, "0\n")
    machine.until(f"{CLIENT} cat s3://photos/cat.jpg | cmp cat.jpg")


def test_the_service_uses_other_disks_and_https(machine):
    machine.sh(f"sudo systemctl stop godwit; sudo mv {DATA}/drives /mnt/disks")
    edit(machine, "sudo systemctl edit godwit", "[Service]\nReadWritePaths=/mnt/disks\n")
    edit(machine, "sudoedit /etc/godwit/godwit.conf", "tls = auto\n" + "".join(
        f"drive = /mnt/disks/{name}\n" for name in machine.sh("sudo ls /mnt/disks").split()))
    machine.sh("sudo systemctl start godwit")
    machine.until(f"sudo godwit status --data {DATA}")
    machine.sh(f"sudo systemctl reload godwit; {SECURE} cat s3://photos/cat.jpg | cmp cat.jpg")
    assert complaints(machine, "godwit") == []


def test_the_agent_delivers_a_watched_file_as_a_service(machine):
    machine.sh("sudo apt install ./build/godwit-edge_*_amd64.deb", typed="y\n")
    owner = machine.sh("godwit identity create --output owner.key").strip()
    code = machine.sh(f"{SECURE} edge enroll dev42 --bucket photos --recipient {owner}").split()[-1]
    machine.sh(f"sudo -u godwit-edge godwit-edge enroll --gateway https://127.0.0.1:9000 --code {code}")
    machine.sh("sudo install -d -o godwit-edge -m 777 /var/spool/readings")
    edit(machine, "sudoedit /etc/godwit/edge.conf", "watch = /var/spool/readings\nwatch-leave = no\n")
    edit(machine, "sudo systemctl edit godwit-edge",
         "[Service]\nReadWritePaths=/var/spool/readings\n")
    machine.sh("sudo systemctl enable --now godwit-edge; cp cat.jpg /var/spool/readings/")
    machine.until(f"{SECURE} cat --identity owner.key s3://photos/dev42/cat.jpg | cmp cat.jpg")
    assert complaints(machine, "godwit-edge") == []


def test_both_services_return_after_a_reboot(machine):
    machine.reboot()
    machine.sh("cp cat.jpg /var/spool/readings/later.jpg")
    machine.until(f"{SECURE} cat --identity owner.key s3://photos/dev42/later.jpg | cmp cat.jpg")


def test_networkmanager_reports_whether_the_uplink_is_metered(docs, machine):
    docs.take("DEVICES.md", "busctl")
    script = re.search(r"    #!/bin/sh\n(?:    .*\n)+", docs.texts["DEVICES.md"])[0]
    machine.write("/etc/NetworkManager/dispatcher.d/90-metered", textwrap.dedent(script), "755")
    # The dispatcher runs its scripts in order, so this one shows that an event is over.
    machine.write("/etc/NetworkManager/dispatcher.d/99-done",
                  '#!/bin/sh\necho "$1 $2" >> /run/events\n', "755")
    [uplink] = machine.sh("nmcli -g DEVICE connection show --active | grep -vx lo").split()

    def is_metered_after(command, event):
        machine.sh(f"sudo rm -f /run/events; sudo {command}")
        machine.until(f"grep -x '{event}' /run/events")
        return machine.sh("cat /run/metered") == "yes\n"

    modify = f"nmcli device modify {uplink} connection.metered"
    assert is_metered_after(f"{modify} yes", f"{uplink} reapply")
    assert is_metered_after("nmcli connection add type dummy ifname lan ip4 192.0.2.1/24", "lan up")
    assert not is_metered_after(f"{modify} no", f"{uplink} reapply")
