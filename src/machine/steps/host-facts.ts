import type { SshHost } from '../ssh/ssh-host.ts'

/** What the checks need to know of a host, read with one command that changes nothing. */
export interface HostFacts {
  /** Such as `Debian GNU/Linux 12 (bookworm)`. */
  readonly system: string
  /** Debian's name for it; empty on a system without dpkg and apt. */
  readonly architecture: string
  /** Kernel features and programs that Shoal needs. */
  readonly missing: readonly string[]
  /** Differs between hosts, also between clones of one image. */
  readonly bootId: string
  readonly freeMib: number
  /** Global ones, without those of containers' networks. */
  readonly addresses: readonly string[]
  /** Version of the package; empty: not, or not completely, installed. */
  readonly shoalVersion: string
  readonly hasDockerd: boolean
  /** Containers of a dockerd that runs. */
  readonly dockerContainers: number
}

const SCRIPT = String.raw`
  [ ! -e /etc/os-release ] || . /etc/os-release
  echo "system=$PRETTY_NAME"
  ! command -v apt-get >/dev/null || echo "architecture=$(dpkg --print-architecture)"
  [ -d /run/systemd/system ] || echo missing=systemd
  grep -q ' cgroup2\? ' /proc/mounts || echo missing=cgroups
  grep -qw overlay /proc/filesystems || modprobe -n overlay 2>/dev/null || echo missing=overlayfs
  echo "boot=$(cat /proc/sys/kernel/random/boot_id) $(cat /etc/machine-id 2>/dev/null)"
  for folder in /usr/lib /var/tmp /var/lib /var/lib/shoal; do
    [ ! -d $folder ] || df -Pk $folder | awk 'NR == 2 { print "free=" $4 }'
  done
  if command -v ip >/dev/null; then
    ip -o address show scope global | awk '$2 !~ /^(docker|br-|shoal|sh[bv])/ && !/ (temporary|deprecated) / {
      sub("/.*", "", $4); print "address=" $4 }'
  else for address in $(hostname -I); do echo "address=$address"; done; fi
  dpkg-query -W -f='${'$'}{db:Status-Status} ${'$'}{Version}\n' shoal 2>/dev/null | sed -n 's/^installed /shoal=/p'
  if command -v dockerd >/dev/null; then
    echo dockerd=yes
    ! systemctl -q is-active docker.service || echo "containers=$(docker -H unix:///var/run/docker.sock ps -aq | wc -l)"
  fi`

export async function readFacts(host: SshHost): Promise<HostFacts> {
  const lines = (await host.run(SCRIPT)).split('\n')
  const all = (key: string): readonly string[] =>
    lines.flatMap(line => (line.startsWith(`${key}=`) ? [line.slice(key.length + 1)] : []))
  const one = (key: string): string => all(key)[0] ?? ''
  return {
    system: one('system'),
    architecture: one('architecture'),
    missing: all('missing'),
    bootId: one('boot'),
    freeMib: Math.floor(Math.min(...all('free').map(Number)) / 1024),
    addresses: all('address'),
    shoalVersion: one('shoal'),
    hasDockerd: one('dockerd') !== '',
    dockerContainers: Number(one('containers')),
  }
}
