/** Services and probes for tests of who reaches whom on real hosts. */
import assert from 'node:assert/strict'
import { run, type Lab } from './lab.ts'
import { eventually } from './until.ts'

export const WAIT_MS = 90_000
/** Serves `here` on ports 80 and 9000. */
export const SERVER = 'echo here >/www/index.html; httpd -p 9000 -h /www; exec httpd -f -p 80 -h /www'

/** A command prefix that runs a program in some network namespace. */
export type Place = readonly string[]

export const onHost = (lab: Lab, host: number): Place => ['ip', 'netns', 'exec', `${lab.name}-h${host}`]
/** Beside the hosts, on a machine that is no node. */
export const outside = (lab: Lab): Place => ['ip', 'netns', 'exec', `${lab.name}-lan`]

export async function inContainer(lab: Lab, host: number, container: string): Promise<Place> {
  return ['nsenter', '-n', '-t', await lab.ok(host, 'inspect', '-f', '{{.State.Pid}}', container)]
}

/** Runs a shell script there, which must succeed. @returns its output */
export async function shell([program = '', ...words]: Place, script: string): Promise<string> {
  const { status, stdout, stderr } = await run(program, [...words, 'sh', '-ec', script])
  assert.equal(status, 0, `${script}: ${stderr}`)
  return stdout.trim()
}

/** Whether an HTTP request from there succeeds. */
export async function reaches(
  [program = '', ...words]: Place,
  url: string,
  ...flags: readonly string[]
): Promise<boolean> {
  const curl = ['curl', '-sgf', '--noproxy', '*', '--connect-timeout', '2.5', '--max-time', '10', ...flags, url]
  return (await run(program, [...words, ...curl])).status === 0
}

export async function awaitReach(place: Place, url: string, isOpen: boolean): Promise<void> {
  const what = `${url} is ${isOpen ? 'open' : 'closed'} from ${place.at(-1) ?? ''}`
  await eventually(what, WAIT_MS, async () => (await reaches(place, url)) === isOpen || undefined)
}

/** Creates a service with one task on a host. @returns the task's container */
export async function serveOn(
  lab: Lab,
  host: number,
  name: string,
  flags: readonly string[],
  script = SERVER,
): Promise<string> {
  const always = ['-d', '--init', '--no-resolve-image', '--constraint', `node.hostname==h${host}`]
  await lab.ok(1, 'service', 'create', '--name', name, ...always, ...flags, 'busybox', 'sh', '-c', script)
  return containerOn(lab, host, name)
}

export async function containerOn(lab: Lab, host: number, service: string): Promise<string> {
  return eventually(`${service} runs on h${host}`, WAIT_MS, async () => {
    return (await lab.ok(host, 'ps', '-q', '--filter', `label=com.docker.swarm.service.name=${service}`)) || undefined
  })
}

export async function addressOn(lab: Lab, host: number, container: string, network: string): Promise<string> {
  return lab.ok(host, 'inspect', '-f', `{{(index .NetworkSettings.Networks "${network}").IPAddress}}`, container)
}

export async function virtualIpOf(lab: Lab, service: string, network: string): Promise<string> {
  const id = await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', network)
  const format = `{{range .Endpoint.VirtualIPs}}{{if eq .NetworkID "${id}"}}{{.Addr}}{{end}}{{end}}`
  return (await lab.ok(1, 'service', 'inspect', '-f', format, service)).replace(/\/.*/, '')
}

export async function shoal(lab: Lab, ...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.shoal(1, ...args)
  assert.equal(status, 0, `shoal ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout
}

const PROBE_PORT = 19_999
/** The ports that only nodes may reach. */
export const CLUSTER_PORTS = ['udp 4787', 'udp 4788', 'udp 4789', 'tcp 7946']

/** Sends a packet to each of the cluster's ports of a host. @returns those whose packet passed the host's firewall */
export async function passedPorts(lab: Lab, from: Place, host: number, address = `10.99.0.${host}`): Promise<string[]> {
  // The source port tells these packets from the cluster's own. The chain comes after all of the daemon's.
  const counters = CLUSTER_PORTS.map(
    port => `${port.replace(' ', ` sport ${PROBE_PORT} th dport `)} counter comment "${port}"`,
  )
  const chain = `chain passed { type filter hook input priority 100; ${counters.join('; ')}; }`
  await shell(onHost(lab, host), `nft 'table ip probe { ${chain}; }'`)
  const send = `
    const udp = require('dgram').createSocket('udp4').bind(${PROBE_PORT}, () => {
      for (const port of [4787, 4788, 4789]) udp.send('probe', port, '${address}')
      require('net').connect({ host: '${address}', port: 7946, localPort: ${PROBE_PORT} }).on('error', () => {})
      setTimeout(process.exit, 300)
    })`
  const [program = '', ...words] = from
  assert.equal((await run(program, [...words, process.execPath, '-e', send])).stderr, '')
  const listed = await shell(onHost(lab, host), 'nft list table ip probe; nft delete table ip probe')
  return CLUSTER_PORTS.filter(port => new RegExp(`packets [1-9].* comment "${port}"`).test(listed))
}
