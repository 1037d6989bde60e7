#!/bin/sh
# Stands for package managers and compilers: writes files that depend on its arguments and on the files that it reads.
# shellcheck disable=SC2046 # the names of its sources have no spaces
sum() { cat "$@" 2>/dev/null | md5sum | cut -c1-12; }
argument() { # the word after "$1" on the command line
  wanted=$1; shift
  while [ $# -gt 1 ]; do [ "$1" = "$wanted" ] && { echo "$2"; return; }; shift; done
}
program() { # makes the program $1 of the files of its sources
  mkdir -p "$(dirname "$1")"
  printf '#!/bin/sh\necho %s %s\n' "$(sum $(find . -type f -name "*.$2" | sort))" "$GOARCH" >"$1"
  chmod 755 "$1"
}
account() { # adds the user or group that the arguments of adduser and addgroup describe to file $1
  file=$1 id=1000 group='' home=''; shift
  while [ $# -gt 1 ]; do
    case "$1" in
      -u | --uid | -g | --gid) id=$2; shift ;;
      -G | --ingroup) group=$2; shift ;;
      -h | --home) home=$2; shift ;;
      -s | --shell | --gecos) shift ;;
    esac
    shift
  done
  [ -z "$group" ] || group=$(grep "^$group:" /etc/group | cut -d: -f3)
  if [ "$name" = addgroup ]; then echo "$1:x:$id:" >>"$file"; return; fi
  echo "$1:x:$id:${group:-$id}::${home:-/home/$1}:/bin/sh" >>"$file"
  [ -n "$group" ] || echo "$1:x:$id:" >>/etc/group
}
name=${0##*/}
case "$name $1 $2" in
  adduser*) account /etc/passwd "$@" ;;
  addgroup*) account /etc/group "$@" ;;
  "npm ci"* | "npm install"* | yarn*)
    mkdir -p node_modules/left ~/.npm; sum package.json >node_modules/left/index.js; : >~/.npm/log ;;
  "npm run build") mkdir -p dist; cp -r src/. dist/ ;;
  "npm prune"*) rm -f node_modules/left/dev ;;
  "go mod"*) mkdir -p /go/pkg/mod; sum go.mod go.sum >/go/pkg/mod/sum ;;
  "go build"*) program "$(argument -o "$@")" go ;;
  "python -m venv") mkdir -p "$3/bin"; ln -s /usr/local/bin/stand-in "$3/bin/pip" ;;
  "pip install"* | "python -m pip") mkdir -p /usr/lib/python; sum "$(argument -r "$@")" >/usr/lib/python/installed ;;
  "uv sync"*) mkdir -p .venv/bin; sum pyproject.toml uv.lock >.venv/bin/fastapi ;;
  "cargo build"*) program target/release/server rs ;;
  "cargo chef prepare") sum Cargo.toml >recipe.json ;;
  "cargo chef cook") mkdir -p target/release/deps; cp recipe.json target/release/deps/ ;;
  "mvn dependency:go-offline"*) mkdir -p ~/.m2; sum pom.xml >~/.m2/sum ;;
  "mvn package"*) mkdir -p target; sum pom.xml $(find src -type f | sort) >target/app-1.0.jar ;;
  "composer install"*) mkdir -p vendor/composer; sum composer.json composer.lock >vendor/autoload.php ;;
  "bundle install"*) mkdir -p "$BUNDLE_PATH/gems" ~/.bundle; sum Gemfile Gemfile.lock >"$BUNDLE_PATH/gems/rails" ;;
  "dotnet restore"*) mkdir -p obj; sum ./*.csproj >obj/assets ;;
  "dotnet publish"*) mkdir -p /app; cp obj/assets /app/aspnetapp.dll ;;
  "apt-get update"*) mkdir -p /var/lib/apt/lists /var/cache/apt/archives; : >/var/lib/apt/lists/list ;;
  apk* | apt-get* | docker-php-ext-install*) mkdir -p /var/lib/packages; echo "$@" >>/var/lib/packages/installed ;;
esac
