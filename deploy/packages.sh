# shellcheck shell=bash
# Installs lists of Debian packages. The Dockerfile copies this file before the rest of the source,
# so it must not need another one.
#
# A list has one package on each line. A line "a | b" names alternatives for different Debian
# releases: the first one that apt offers is installed.

as_root() {
  if [ "$(id -u)" -eq 0 ]; then
    "$@"
  elif command -v sudo > /dev/null; then
    sudo "$@"
  else
    echo "${0##*/}: '$*' needs root; run this as root, or install sudo" >&2
    exit 1
  fi
}

is_installed() {
  dpkg-query -W -f='${Status}' "$1" 2> /dev/null | grep -q 'ok installed$'
}

is_offered() {
  [ -n "$(apt-cache madison "$1" 2> /dev/null)" ]
}

# missing_packages LIST...: prints each line that needs an installation, as "a|b". An installed
# alternative does not count if apt offers an earlier one.
missing_packages() {
  local line package
  while read -r line; do
    for package in ${line//|/ }; do
      if is_installed "$package"; then continue 2; fi
      if is_offered "$package"; then break; fi
    done
    echo "$line"
  done < <(sed -e 's/#.*//' -e 's/[[:space:]]//g' -e '/^$/d' "$@")
}

# choose_packages LINE...: prints the alternative to install for each line. Run apt-get update first.
choose_packages() {
  local line package
  for line in "$@"; do
    for package in ${line//|/ }; do
      if [ "$package" = "${line##*|}" ] || is_offered "$package"; then
        break
      fi
    done
    echo "$package"
  done
}

# install_debian_packages LIST...: installs what is missing. It needs root only then. The names of
# the packages go to stderr, and the progress of apt to stdout.
install_debian_packages() {
  local lines missing
  lines=$(sed '' "$@") || return
  [ -n "$(missing_packages - <<< "$lines")" ] || return 0
  # One broken source fails the update, but the others may have all that is needed.
  as_root apt-get update -q || true
  # Only now does apt on a fresh machine know which alternatives it offers.
  mapfile -t missing < <(missing_packages - <<< "$lines" | sort -u)
  mapfile -t missing < <(choose_packages "${missing[@]}")
  echo "installing: ${missing[*]}" >&2
  as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -q --no-install-recommends "${missing[@]}"
}
