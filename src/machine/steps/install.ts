import { createReadStream, statSync } from 'node:fs'
import { shellQuote } from '../../client/shell-quote.ts'
import { NODE_LIMIT_MS } from '../cluster.ts'
import { waitFor, type MachineParts } from '../machine-parts.ts'
import type { SshHost } from '../ssh/ssh-host.ts'

/** A new cloud machine updates itself, and holds apt's lock for minutes. */
const LOCK_SECONDS = 900
const DOCKER_STAND_IN = '/usr/lib/shoal/deploy/bin/docker'

/**
 * Reads a package from standard input and installs it, unless the same files are installed. apt writes to a log, so
 * that it goes on when the connection is lost; the next run waits for it.
 */
const installScript = (bytes: number): string => String.raw`
  folder=$(mktemp -d -p /var/tmp shoal-install.XXXXXX); trap 'rm -rf "$folder"' EXIT; trap 'exit 1' HUP PIPE TERM
  chmod 755 "$folder"; cd "$folder"; cat >shoal.deb
  [ "$(stat -c %s shoal.deb)" = ${bytes} ] || { echo 'the package did not arrive whole' >&2; exit 1; }
  [ "$(dpkg-deb -f shoal.deb Package)" = shoal ] || { echo 'the file is not a package of Shoal' >&2; exit 1; }
  exec 9>/run/shoal-install.lock; flock 9
  if [ "$(dpkg-query -W -f='${'$'}{db:Status-Status}' shoal 2>/dev/null)" = installed ] &&
    dpkg-deb -I shoal.deb md5sums | cmp -s - /var/lib/dpkg/info/shoal.md5sums; then outcome=unchanged
  else
    outcome=installed; export DEBIAN_FRONTEND=noninteractive; had_haproxy=$(command -v haproxy || true)
    apt='apt-get -y -o DPkg::Lock::Timeout=${LOCK_SECONDS} -o Dpkg::Options::=--force-confold'
    install() { $apt install --allow-downgrades --reinstall ./shoal.deb $extras; }
    extras=; [ -n "$had_haproxy" ] || extras=haproxy; command -v ip >/dev/null || extras="$extras iproute2"
    for tool in rsync restic; do command -v $tool >/dev/null || extras="$extras $tool"; done
    { install || { dpkg --configure -a; $apt update; install; }; } >log 2>&1 </dev/null 9>&- ||
      { echo 'apt-get cannot install the package:' >&2; tail -n 8 log >&2; exit 1; }
    [ -n "$had_haproxy" ] || systemctl -q disable --now haproxy 2>/dev/null || true
  fi
  echo "$outcome $(dpkg-deb -f shoal.deb Version)"`

/** @returns the package's version, and whether the host had other files */
export async function installPackage(
  host: SshHost,
  file: string,
  parts: MachineParts,
): Promise<{ readonly version: string; readonly isChanged: boolean }> {
  const isLocked = `grep -q ":$(stat -c %i /var/lib/dpkg/lock-frontend) " /proc/locks && echo yes || true`
  if ((await host.run(isLocked)) === 'yes') parts.report(host.hostname, 'install', 'waiting for another apt to finish')
  const output = await host.run(installScript(statSync(file).size), { input: createReadStream(file) })
  const [outcome, version = ''] = output.split(' ')
  return { version, isChanged: outcome === 'installed' }
}

/** Lets `docker -H ssh://…` reach the daemon as this user, and waits until it answers. */
export async function startDaemon(host: SshHost, parts: MachineParts): Promise<void> {
  const user = shellQuote(host.login.user)
  await host.run(`
    command -v docker >/dev/null || ln -sf ${DOCKER_STAND_IN} /usr/local/bin/docker
    ${host.login.hasSudo ? `id -nG ${user} | grep -qw docker || usermod -aG docker ${user}` : ''}
    systemctl -q is-active shoal.service || systemctl start --no-block shoal.socket shoal.service`)
  const what = `the daemon of ${host.hostname} ("journalctl -u shoal" there has its log)`
  await waitFor(what, NODE_LIMIT_MS, parts, async () => {
    await host.run('systemctl -q is-active shoal.service')
    return host.api().get<object>('/version')
  })
}
