#!/usr/bin/python3
"""Pack a finished build as an archive that needs no library of the host, and print its path.

deploy/release.sh builds the programs and the site, and calls this. The archive's directory has:

    install.sh                  sets up the service
    naru-agent_*.deb            the device agent, so that a Pi needs only this archive
    bin/narud, bin/naru         the launcher (tools/launcher), which starts the real programs
    lib/naru/runtime/programs   the real programs
    lib/naru/runtime/loader     glibc's loader, under the name of each program
    lib/naru/runtime/libraries  every library that they load
    lib/naru/runtime/*          CAs, time zones, a locale, OpenSSL's configuration and modules
    share/doc/naru/bundled      the version and licence of each Debian package in the runtime
    share/doc/naru/site         the guide as a site, from deploy/site/build.sh
    etc, lib, share             the other files of the Debian package
"""

import argparse
import gzip
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu",
            "armhf": "arm-linux-gnueabihf"}
PROGRAMS = ("bin/narud", "bin/naru", "lib/naru/naru-drill")
# glibc loads the host's name services, such as mDNS, if /etc/nsswitch.conf names them. Those may
# need these parts of glibc, which must be of the same version as the rest.
GLIBC_PARTS = ("libanl.so.1", "libdl.so.2", "libnss_compat.so.2", "libpthread.so.0",
               "libresolv.so.2", "librt.so.1", "libutil.so.1")


def run(*command: str | Path, environment: dict[str, str] | None = None) -> str:
    return subprocess.check_output(command, text=True, env={**os.environ, **(environment or {})})


class System:
    """Debian's files below `root`: this machine, or a sysroot of deploy/pi/build.sh."""

    def __init__(self, root: Path) -> None:
        self.root = root.resolve()
        self.used: set[Path] = set()  # The files that went into the archive.

    def take(self, path: Path) -> Path:
        self.used.add(path.resolve(strict=True))
        return path

    def query(self, *arguments: str) -> str:
        command = ["dpkg-query", f"--admindir={self.root}/var/lib/dpkg", *arguments]
        return subprocess.run(command, text=True, capture_output=True, check=False).stdout

    def owner_of(self, path: Path) -> str:
        name = f"/{path.relative_to(self.root)}"
        found = self.query("--search", name, name.removeprefix("/usr"))  # /lib may be /usr/lib.
        owner = re.search(r"^(?!diversion )([^\s,]+?)(?:, |: )", found, re.MULTILINE)
        if not owner:
            raise SystemExit(f"build.py: {path} belongs to no Debian package")
        return owner[1]

    def write_credits(self, directory: Path) -> list[str]:
        """Copies the licence of each used package, and returns a line with its versions."""
        lines = []
        for package in {self.owner_of(each) for each in self.used}:
            name = package.partition(":")[0]
            shutil.copyfile(self.root / "usr/share/doc" / name / "copyright",
                            directory / f"{name}.copyright")
            columns = "${Package}\t${Version}\t${source:Package}\t${source:Version}"
            lines.append(self.query("--show", f"--showformat={columns}", package))
        return lines


def find_library(target: System, triplet: str, name: str) -> Path:
    for directory in ("usr/lib", "lib"):
        if (path := target.root / directory / triplet / name).exists():
            return target.take(path)
    raise SystemExit(f"build.py: {name} is not installed in {target.root}")


def bundle_libraries(runtime: Path, target: System, triplet: str, backport: Path | None) -> None:
    (runtime / "ossl-modules").mkdir()
    legacy = shutil.copy(find_library(target, triplet, "ossl-modules/legacy.so"),
                         runtime / "ossl-modules")
    libraries = runtime / "libraries"
    if (gcc_runtime := runtime.with_name("gcc")).exists():  # See deploy/deb/gcc_runtime.cmake.
        gcc_runtime.rename(libraries)
    else:
        libraries.mkdir()
    if backport:
        shutil.copy(backport / "librdkafka.so.1", libraries)

    def needs_of(path: str | Path) -> list[str]:
        return re.findall(r"\(NEEDED\).*\[(.+)\]", run("readelf", "--dynamic", path))

    wanted = [*GLIBC_PARTS, *needs_of(legacy)]
    for file in *(runtime / "programs").iterdir(), *libraries.iterdir():
        wanted += needs_of(file)
    while wanted:
        if not (copy := libraries / wanted.pop()).exists():
            shutil.copyfile(find_library(target, triplet, copy.name), copy)
            wanted += needs_of(copy)
    (loader,) = libraries.glob("ld-linux*")
    loader.chmod(0o755)
    (runtime / "loader").mkdir()
    for program in (runtime / "programs").iterdir():
        (runtime / "loader" / program.name).symlink_to(f"../libraries/{loader.name}")


def bundle_data(runtime: Path, host: System) -> None:
    """These files are the same for all architectures."""
    # Not /etc/ssl/certs, which also has the private CAs of this machine.
    public_cas = sorted(Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    host.take(public_cas[0])
    (runtime / "ca-certificates.crt").write_bytes(b"\n".join(map(Path.read_bytes, public_cas)))
    host.take(Path("/usr/share/zoneinfo/US/Pacific"))
    shutil.copytree("/usr/share/zoneinfo", runtime / "zoneinfo", symlinks=True,
                    ignore=shutil.ignore_patterns("localtime", "posix", "right"))
    host.take(Path("/usr/lib/locale/C.utf8/LC_CTYPE"))
    shutil.copytree("/usr/lib/locale/C.utf8", runtime / "locale" / "C.utf8")
    (runtime / "openssl.cnf").write_text("# Empty: OpenSSL's defaults apply.\n")
    (runtime / "no-plugins").mkdir()


def write_credits(directory: Path, systems: list[System], backport: Path | None) -> None:
    directory.mkdir()
    lines = {line for system in systems for line in system.write_credits(directory)}
    if backport:
        shutil.copy(backport / "librdkafka1.copyright", directory)
        lines.add((backport / "version.tsv").read_text().strip())
    shutil.copytree("/usr/share/common-licenses", directory / "common-licenses", symlinks=True)
    shutil.copy(HERE / "bundled.txt", directory / "README")
    (directory / "versions.tsv").write_text(
        "package\tversion\tsource\tsource_version\n"
        + "".join(f"{each}\n" for each in sorted(lines)))


def install_build(build: Path, tree: Path, triplet: str) -> Path:
    """Installs what the Debian package has, and returns the runtime's directory."""
    staging = tree.with_name("staging")
    run("cmake", "--install", build, "--prefix", "/usr", "--strip",
        environment={"DESTDIR": str(staging)})
    (staging / "usr").rename(tree)
    (staging / "etc").rename(tree / "etc")
    shutil.copy(HERE / "install.sh", tree)
    run(HERE.parent / "agent/build.sh", tree)
    runtime = tree / "lib/naru/runtime"
    (runtime / "programs").mkdir(parents=True)
    run(f"{triplet}-strip", "-o", staging / "launcher", build / "bin/naru_launcher")
    for name in PROGRAMS:
        (tree / name).rename(runtime / "programs" / Path(name).name)
        (tree / name).hardlink_to(staging / "launcher")
    return runtime


def pack(tree: Path, archive: Path) -> None:
    def normalize(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = 0
        entry.uname = entry.gname = "root"
        entry.mode = 0o755 if entry.mode & 0o100 else 0o644
        entry.mtime = int(entry.mtime)
        return entry

    with gzip.open(archive, "wb", compresslevel=6) as packed, \
            tarfile.open(fileobj=packed, mode="w", format=tarfile.GNU_FORMAT) as tar:
        tar.add(tree, tree.name, filter=normalize)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("architecture", choices=TRIPLETS)
    parser.add_argument("build", type=Path, help="the build directory")
    parser.add_argument("output", type=Path, help="the directory for the archive")
    parser.add_argument("--sysroot", type=Path, default=Path("/"))
    parser.add_argument("--librdkafka", type=Path, help="the directory of librdkafka.sh")
    arguments = parser.parse_args()
    triplet = TRIPLETS[arguments.architecture]
    (version,) = re.findall(r"^CMAKE_PROJECT_VERSION:\w+=(.+)",
                            (arguments.build / "CMakeCache.txt").read_text(), re.MULTILINE)
    name = f"naru-{version}-linux-{arguments.architecture}"
    target, host = System(arguments.sysroot), System(Path("/"))
    with tempfile.TemporaryDirectory() as work:
        tree = Path(work) / name
        runtime = install_build(arguments.build, tree, triplet)
        bundle_libraries(runtime, target, triplet, arguments.librdkafka)
        bundle_data(runtime, host)
        write_credits(tree / "share/doc/naru/bundled", [target, host], arguments.librdkafka)
        shutil.copytree(HERE.parents[1] / "build/site", tree / "share/doc/naru/site")
        pack(tree, arguments.output / f"{name}.tar.gz")
    print(arguments.output / f"{name}.tar.gz")


if __name__ == "__main__":
    main()
