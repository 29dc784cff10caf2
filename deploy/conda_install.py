"""Installs packages of conda-forge into a directory, on a machine that has no conda."""

import argparse
import asyncio
import os

import rattler  # type: ignore[import-not-found]  # It is installed only where it is needed.


async def install(directory: str, packages: list[str]) -> None:
    machine = rattler.VirtualPackage.detect()
    records = await rattler.solve(["conda-forge"], packages, virtual_packages=machine)
    await rattler.install(records, directory, show_progress=False)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory")
    parser.add_argument("packages", nargs="+", metavar="NAME[=VERSION]")
    arguments = parser.parse_args()
    asyncio.run(install(arguments.directory, arguments.packages))
    # One of rattler's threads can still be inside Python, and would abort a normal exit.
    os._exit(0)
