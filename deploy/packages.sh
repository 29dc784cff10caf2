# shellcheck shell=bash
# Reads the lists of Debian packages. Sourced by deploy/run.sh and test/run.sh.
#
# A list has one package on each line. A line "a | b" names alternatives for different Debian
# releases: the first one that apt offers is installed.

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
