name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    container:
      image: debian:13
      options: --privileged --init  # --optimize runs the system tests, which mount and unshare.
    strategy:
      matrix:
        architecture: [amd64, arm64, armhf]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - run: apt-get upgrade -y  # The archive bundles this system's libraries.
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # Some tests read earlier commits.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: >-
          deploy/release.sh --tag "$GITHUB_REF_NAME" --optimize
          deb-${{ matrix.architecture }} archive-${{ matrix.architecture }}
      - uses: actions/upload-artifact@v4
        with:
          name: dist-${{ matrix.architecture }}
          path: build/dist/naru*

  collect:
    needs: build
    runs-on: ubuntu-latest
    container: debian:13
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: dist-*
          path: build/dist
          merge-multiple: true
      - run: deploy/release.sh agent chart
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/dist

  publish:
    needs: collect
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build/dist
      - name: Push the image
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          deploy/container/push.sh "ghcr.io/$GITHUB_REPOSITORY"
      - name: Attach the files
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See deploy/CHANGELOG.md." build/dist/*
