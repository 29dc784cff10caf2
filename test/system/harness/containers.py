"""Runs the image's file system as a container engine would: read-only, with its own user, mounts
and network namespace. It needs root.

NARU_IMAGE names a file system that image.sh has assembled. Without it, one is assembled from the
programs under test.
"""
import os
import pathlib
import re
import shlex
import shutil
import subprocess

from narud_server import ROOT, narud_binary

DOCKERFILE = (ROOT / "deploy" / "container" / "Dockerfile").read_text()
TOOLS_PATH = f"{ROOT}/build/conda/bin:{ROOT}/build/control-plane/bin:{os.environ['PATH']}"


def tool(*words, check=True, timeout=170, **options):
    done = subprocess.run([*map(str, words)], env={**os.environ, "PATH": TOOLS_PATH}, text=True,
                          capture_output=True, timeout=timeout, check=False, **options)
    assert not check or done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
    return done


def instruction(name):
    """Returns the arguments of the Dockerfile's last instruction with this name."""
    return re.findall(rf"^{name} (.*)", DOCKERFILE, re.MULTILINE)[-1]


def guide_blocks(page, language):
    text = (ROOT / "deploy" / "guide" / page).read_text()
    return re.findall(rf"```{language}\n(.*?)```", text, re.DOTALL)


def assemble_image(directory):
    if os.environ.get("NARU_IMAGE"):
        return pathlib.Path(os.environ["NARU_IMAGE"])
    tool(ROOT / "deploy/container/image.sh", "assemble", directory,
         pathlib.Path(narud_binary()).resolve().parent)
    return directory


def volume(directory, files=None, mode=0o644):
    """Makes a directory that the image's group can write, as Kubernetes' fsGroup does."""
    group = int(instruction("USER").partition(":")[2])
    directory.mkdir(parents=True, exist_ok=True)
    for name, content in (files or {}).items():
        (directory / name).write_text(content)
        (directory / name).chmod(mode)
    for path in directory, *directory.iterdir():
        os.chown(path, -1, group)
    directory.chmod(0o2775)
    return directory


class Container:
    """`mounts` maps a path in the container to a file or directory outside."""

    def __init__(self, image, directory, network, mounts, environment=None):
        self.image, self.directory, self.network = image, directory, network
        self.mounts = {"/dev": pathlib.Path("/dev"), **mounts}
        self.environment = dict(each.split("=") for each in instruction("ENV").split())
        self.environment.update(environment or {})
        self.root = directory / "root"
        self.root.mkdir(parents=True)
        self.process = None

    def _as_user(self, root, command):
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        return ["env", "-i", *variables, shutil.which("chroot"),
                f"--userspec={instruction('USER')}", str(root), *command]

    def start(self, command):
        root, layers = self.root, self.directory / "layers"
        steps = [f"mkdir -p {layers}", f"mount -t tmpfs none {layers}",
                 f"mkdir {layers}/upper {layers}/work",
                 f"mount -t overlay none -o lowerdir={self.image},upperdir={layers}/upper,"
                 f"workdir={layers}/work {root}", f"mount -t proc none {root}/proc"]
        for inside, outside in self.mounts.items():
            steps += [f"install -D /dev/null {root}{inside}" if outside.is_file()
                      else f"mkdir -p {root}{inside}", f"mount --rbind {outside} {root}{inside}"]
        steps += [f"mount -o remount,bind,ro {root}",
                  "exec " + shlex.join(self._as_user(root, command))]
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.network}", "unshare", "--mount", "sh", "-ec",
                 "\n".join(steps)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def exec_prefix(self):
        """Returns the words that run the command after them inside the container."""
        # Entering the mount namespace would leave a chroot in which the tests run.
        return ["nsenter", "--target", str(self.process.pid), "--net",
                *self._as_user(f"/proc/{self.process.pid}/root", [])]

    def run(self, *command, check=True, given=None):
        """As `docker exec`."""
        assert self.process.poll() is None, self.log()
        return tool(*self.exec_prefix(), *command, check=check, input=given)

    def succeeds(self, *command):
        return self.run(*command, check=False).returncode == 0

    def stop(self):
        self.process.terminate()
        assert self.process.wait(60) == 0, self.log()

    def log(self):
        return (self.directory / "log").read_text()[-10_000:]

    def close(self):
        if self.process:
            self.process.kill()
            self.process.wait()
