/** Rewires a lab's hosts as if they stood in other places. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { run, type Lab } from '../../../../support/lab.ts'

/** The address of a host behind NAT, and that of its router on the same side. */
const HOME = { host: '192.168.77.2', router: '192.168.77.1' }

async function shell(lab: Lab, place: readonly string[], script: string): Promise<void> {
  const { status, stderr } = await lab.lab(...place, 'sh', '-ec', script)
  assert.equal(status, 0, stderr)
}

/** Makes a round trip between any two of the hosts take that long. Dispose cuts them off. */
export async function spreadHosts(lab: Lab, hosts: readonly number[], roundTripMs: number): Promise<Disposable> {
  const program = join(lab.folder, 'delay-line')
  const built = await run('gcc', ['-O1', '-o', program, 'test/hosts/long/managers/sites/delay-line.c'])
  assert.equal(built.status, 0, built.stderr)
  for (const host of hosts)
    await shell(
      lab,
      ['client'],
      `bridge=$(basename "$(readlink /sys/class/net/p${host}/master)")
       ip link add site${host} up type bridge; ip link set p${host} master site${host}
       ip tuntap add near${host} mode tap; ip link set near${host} master site${host} up
       ip tuntap add far${host} mode tap; ip link set far${host} master $bridge up`,
    )
  // A round trip passes the lines of both hosts twice.
  const lines = hosts.map(host =>
    spawn('ip', ['netns', 'exec', `${lab.name}-lan`, program, `near${host}`, `far${host}`, String(roundTripMs / 4)], {
      stdio: ['pipe', 'ignore', 'inherit'],
    }),
  )
  return { [Symbol.dispose]: () => lines.forEach(line => line.stdin.end()) }
}

/** Has the router pass a UDP port on to the host behind it. */
export async function forwardPort(lab: Lab, router: number, port: number): Promise<void> {
  await shell(
    lab,
    ['exec', String(router)],
    `nft 'add chain ip home in { type nat hook prerouting priority dstnat; }
       add rule ip home in iifname eth0 udp dport ${port} dnat to ${HOME.host}'`,
  )
}

/** Moves a host behind another, which masquerades its connections and lets none in, as a home router does. */
export async function putBehindNat(lab: Lab, host: number, router: number): Promise<void> {
  await shell(
    lab,
    ['client'],
    `ip link add home up type bridge; ip link set p${host} master home
     ip link add router up master home type veth peer name inside netns ${lab.name}-h${router}`,
  )
  await shell(
    lab,
    ['exec', String(router)],
    `ip addr add ${HOME.router}/24 dev inside; ip link set inside up
     echo 1 >/proc/sys/net/ipv4/ip_forward
     nft 'add table ip home
       add chain ip home out { type nat hook postrouting priority srcnat; }
       add rule ip home out oifname eth0 masquerade
       add chain ip home own { type filter hook input priority filter; }
       add rule ip home own iifname eth0 meta l4proto { tcp, udp } drop
       add chain ip home through { type filter hook forward priority filter; }
       add rule ip home through ct status dnat accept
       add rule ip home through iifname eth0 ct state new drop'`,
  )
  await shell(
    lab,
    ['exec', String(host)],
    `ip addr flush dev eth0; ip addr add ${HOME.host}/24 dev eth0; ip route add default via ${HOME.router}`,
  )
}
