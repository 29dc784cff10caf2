# shellcheck shell=bash
# Stands in for the three machines of the tutorial; tutorial_test.py sources it.
#
# A machine is the directory $SITE/ADDRESS. These functions replace the programs that need a real
# one. `machine` is the address that the current `ssh` has logged in to.

: "${SITE:?}" "${DEPLOY:?}" "${SERVICE_USER:?}" "${SERVICE_GROUP:?}" "${PEER_PORT:?}"

# Rewrites a script or configuration for the current machine.
localize() {
  sed -E -e "s#(^|[^[:alnum:]])(/etc/|/var/|/run/|/backup)#\1$SITE/$machine\2#g" \
    -e "s/(-[oR]) naru/\1 $SERVICE_USER/; s/-g naru/-g $SERVICE_GROUP/" \
    -e "s/^listener [0-9]+$/& $machine/" \
    -e "s#--address [0-9.]+#&:$PEER_PORT --name node-$machine --config $PWD/etc/naru/naru.conf#"
}

localize_configuration() {
  local file text
  for file in etc/naru/naru.conf etc/naru/conf.d/*.conf; do
    [ -f "$file" ] || continue
    text=$(localize < "$file")
    echo "$text" > "$file"
  done
}

log_in() { machine=${1#root@}; }

ssh() (
  log_in "$1"
  shift
  cd "$SITE/$machine" || exit
  umask 022
  unset NARU_URL NARU_TOKEN NARU_API_CAFILE
  export NARU_SOCKET=$PWD/run/naru/naru.sock
  localize_configuration
  eval "$(localize <<< "$*")"
)

scp() {
  local paths=("${@/#root@/$SITE/}")
  cp "${paths[@]/:/}"
}

# Replaces the current process. As root, the test also checks the tutorial's file permissions.
exec_as_service() {
  localize_configuration
  [ "$EUID" -eq 0 ] || exec "$@"
  exec setpriv --reuid "$SERVICE_USER" --regid "$SERVICE_GROUP" --clear-groups "$@"
}

sudo() (
  [ "$1" != -u ] || exec_as_service "${@:3}"
  "$@"
)

start_service() {
  # The lock is held until narud exits.
  (flock 9 && exec_as_service narud -c etc/naru/naru.conf) 9> lock >> narud.log 2>&1 &
  echo $! > pid
}

stop_service() { kill "$(cat pid)" && flock lock true; }

await_service() { until naru health &> /dev/null; do sleep 0.2; done; }

# Like the package, this starts a single node, whose store the cluster then takes over.
apt-get() {
  [ "$1" = install ] || return 0
  mkdir -p etc/naru/conf.d
  # The default listener would have the same address on all machines.
  { cat "$DEPLOY/deb/naru.conf" && echo "listener auto $machine"; } > etc/naru/naru.conf
  install -d -o "$SERVICE_USER" -m 750 var/lib/naru run/naru
  start_service
  await_service
}

systemctl() {
  case $* in
    "reload naru") naru config reload > /dev/null ;;
    "start naru") start_service && await_service ;;
    "stop naru") stop_service ;;
    *) return 1 ;;
  esac
}
