# shellcheck shell=bash disable=SC2034
# What packaging/deb, packaging/tarball and packaging/image share. Each defines usage() first.

# begin ARGUMENT...: goes to the root of the repository, and sets out, scratch and version.
begin() {
  local root
  root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
  out=$root/build/dist
  while (($#)); do
    case "$1" in
      --out) out=$(realpath -m "${2:?--out needs a folder}"); shift 2 ;;
      --help | -h) usage; exit 0 ;;
      *) usage >&2; exit 2 ;;
    esac
  done
  cd "$root" || exit
  umask 022
  mkdir -p "$out"
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
  version=$(sed -n 's/^  VERSION //p' CMakeLists.txt)
  export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
  packaging/install-packages <(printf '%s\n' "python3 generates the man pages" \
    "dpkg-dev finds library dependencies and unpacks source packages")
}

# quietly COMMAND...: shows its words only where it fails.
quietly() {
  "$@" >"$scratch/log" 2>&1 || { cat "$scratch/log" >&2; return 1; }
}

# install_program PREFIX: with its scenarios, man pages, completion and manual.
install_program() {
  local share=$1/share
  quietly cmake --install build/release --component program --strip --prefix "$1"
  python3 packaging/man_pages.py "$1/bin/rejoin" "$share/man/man1"
  mkdir -p "$share/bash-completion/completions"
  "$1/bin/rejoin" completion bash >"$share/bash-completion/completions/rejoin"
  install -D -m 644 -t "$share/doc/rejoin" CHANGELOG.md
  local page
  for page in docs/*.md docs/*/*.md; do
    install -D -m 644 "$page" "$share/doc/rejoin/${page#docs/}"
  done
  install -D -m 644 -t "$share/doc/rejoin/examples" examples/{node.toml,rejoin.service}
}

# Prints the config of a node that belongs to the system, not to a user.
system_config() {
  sed 's|^directory = .*|directory = "/var/lib/rejoin"|' packaging/node.toml
}
