# The other scripts source this file. It ends them with a message if Node is missing or too old, or if npm is missing.

need_node() {
  local version major minor
  version=$(node --version 2>/dev/null || true)
  if [[ ! $version =~ ^v([0-9]+)\.([0-9]+)\. ]]; then
    echo "Node is not installed. Install Node 26 (https://nodejs.org) and try again." >&2
    exit 2
  fi
  major=${BASH_REMATCH[1]} minor=${BASH_REMATCH[2]}
  if ((major < 26 || (major == 26 && minor < 6))); then
    echo "Node $version is too old. Install Node 26.6 or later (https://nodejs.org)." >&2
    exit 2
  fi
  if ! command -v npm >/dev/null; then
    echo "npm is not installed. It comes with Node (https://nodejs.org)." >&2
    exit 2
  fi
}
need_node
