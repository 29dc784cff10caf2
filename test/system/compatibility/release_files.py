"""Locates and reads the recorded releases: one folder in releases/ for each."""
import json
import pathlib
import tarfile

RELEASES_DIRECTORY = pathlib.Path(__file__).resolve().parent / "releases"
RELEASES = sorted(path.name for path in RELEASES_DIRECTORY.glob("*") if path.is_dir())
# The releases whose programs must keep working. Of the others, only the data must still open.
SUPPORTED_RELEASES = ["dba7724e"]
FORMATS_DIRECTORY = RELEASES_DIRECTORY.with_name("formats")


def read_text(release, name):
    return (RELEASES_DIRECTORY / release / name).read_text()


def read_list(release, name):
    """Returns the lines of one list of the public surface."""
    lines = read_text(release, f"{name}.txt").splitlines()
    assert lines, f"{name}.txt of release {release} is empty"
    return lines


def read_contents(release):
    """Returns the values that the release chose itself: packet ids, timestamps and cursors."""
    return json.loads(read_text(release, "contents.json"))


def unpack(release, name, destination):
    extract(RELEASES_DIRECTORY / release / f"{name}.tar.xz", destination)


def extract(file, destination):
    """Extracts an archive into a directory. The files get the current user and time."""
    with tarfile.open(file) as archive:
        for member in archive:
            path = destination / member.name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(archive.extractfile(member).read())
