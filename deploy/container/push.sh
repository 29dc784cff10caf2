#!/usr/bin/env bash
# deploy/container/push.sh REPOSITORY: builds the image, and pushes it with the version as its tag.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
repository=${1:?name a repository, such as registry.example/naru}
image=${repository,,}:$(deploy/release.sh --version)
docker build --file deploy/container/Dockerfile --tag "$image" .
docker push "$image"
