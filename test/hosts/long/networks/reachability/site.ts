/** The machines of one engine, and the places on them that probes come from and go to. */
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CURRENT_DOCKER } from '../../../../support/current-docker.ts'
import { run, type Output } from '../../../../support/lab.ts'
import { eventually } from '../../../../support/until.ts'
import { HEARD_FILE, IMAGE, lanAddress, serveWords, type Layout } from './layout.ts'

export const WAIT_MS = 300_000
/** The number of the machine that has the lab's bridge. */
export const BRIDGE = 254

export interface Machine {
  readonly name: string
  /** The last number of its addresses on the lab's network. */
  readonly number: number
  /** Has the program `probe`, and may be written to. */
  readonly folder: string
  /** Returns what the script printed. @throws when it fails */
  sh(script: string, input?: string): Promise<string>
}

export interface Host extends Machine {
  /** Returns what the CLI printed. @throws when it fails */
  docker(...args: readonly string[]): Promise<string>
}

export interface Site {
  readonly hosts: readonly Host[]
  /** Machines without an engine. */
  readonly others: readonly Machine[]
}

/** A network namespace with a server. */
export interface Place {
  /** The same for both engines: `h1`, or `c1@h1` for a container or a task. */
  readonly name: string
  /** Its container's or service's name; of a machine undefined. */
  readonly member: string | undefined
  readonly machine: Machine
  readonly namespace: string
  readonly heardFile: string
  /** Without those of loopback and link-local ones. */
  readonly addresses: readonly string[]
}

export async function printed(output: Promise<Output>, what: string): Promise<string> {
  const { status, stdout, stderr } = await output
  assert.equal(status, 0, `${what}: ${stderr}`)
  return stdout.trim()
}

/** A folder with the program `probe`, and with `probe.tar`, which is the image. */
export async function buildProbe(): Promise<{ readonly folder: string } & Disposable> {
  const folder = mkdtempSync(join(tmpdir(), 'reachability-'))
  const source = 'test/hosts/long/networks/reachability/probe.c'
  await printed(run('gcc', ['-O1', '-static', '-s', '-o', join(folder, 'probe'), source]), 'gcc')
  await printed(run('tar', ['-C', folder, '-cf', join(folder, 'probe.tar'), 'probe']), 'tar')
  return {
    folder,
    [Symbol.dispose]() {
      rmSync(folder, { recursive: true, force: true })
    },
  }
}

/** What `Lab` and `Peer` share. */
interface Hosts {
  readonly name: string
  readonly folder: string
  socket(host: number): string
}

/** A host of the lab, or the namespace of its bridge. */
export function labMachine(lab: Omit<Hosts, 'socket'>, name: string, number: number): Machine {
  // As lab.sh enters it, in fewer processes.
  const enter =
    number === BRIDGE
      ? [`--net=/run/netns/${lab.name}-lan`]
      : ['-t', readFileSync(join(lab.folder, `h${number}/host.pid`), 'utf8').trim(), '--mount', '--net']
  const sh = async (script: string, input = ''): Promise<string> =>
    printed(run('nsenter', [...enter, 'sh', '-ec', script], { input }), script)
  return { name, number, folder: lab.folder, sh }
}

export function labHost(lab: Hosts, number: number): Host {
  const docker = async (...args: readonly string[]): Promise<string> =>
    printed(
      run(CURRENT_DOCKER.docker, ['--config', lab.folder, '-H', `unix://${lab.socket(number)}`, ...args]),
      `${lab.name}: docker ${args.join(' ')}`,
    )
  return { ...labMachine(lab, `h${number}`, number), docker }
}

const heardFileOf = (machine: Machine): string => `${machine.folder}/heard-${machine.name}`

/** Gives each machine an IPv6 address and a server, which ends with the lab. Those without an engine route nothing. */
export async function prepareMachines({ hosts, others }: Site): Promise<void> {
  for (const machine of others) await machine.sh('echo 0 >/proc/sys/net/ipv4/ip_forward')
  for (const machine of [...hosts, ...others])
    await machine.sh(
      `ip address add ${lanAddress(machine.number, 6)}/64 dev ${machine.number === BRIDGE ? 'br0' : 'eth0'} nodad
      ${machine.number === BRIDGE ? '' : `ip route add default via ${lanAddress(BRIDGE, 6)}`}
      setsid ${machine.folder}/probe ${serveWords(machine.name, heardFileOf(machine))} </dev/null >/dev/null 2>&1 &`,
    )
}

export async function importImage({ hosts }: Site, probeFolder: string): Promise<void> {
  await Promise.all(hosts.map(async host => host.docker('import', join(probeFolder, 'probe.tar'), IMAGE)))
}

export function hostOf({ hosts }: Site, number: number): Host {
  return hosts[number - 1] ?? assert.fail(`no host ${number}`)
}

/** Runs the layout's commands, and waits until all its containers listen. */
export async function buildLayout(site: Site, layout: Layout): Promise<readonly Place[]> {
  for (const { host, line } of layout.steps) {
    const [program, ...args] = line.split(' ')
    await (program === 'docker' ? hostOf(site, host).docker(...args) : hostOf(site, host).sh(line))
  }
  const findPlaces = async (): Promise<readonly Place[]> => {
    const containers = (await Promise.all(site.hosts.map(findContainers))).flat()
    assert.equal(containers.length, layout.containerCount, 'containers that run')
    const placesOf = async (machine: Machine): Promise<readonly Place[]> =>
      withAddresses(machine, [
        { name: machine.name, member: undefined, machine, namespace: 'own', heardFile: heardFileOf(machine) },
        ...containers.filter(container => container.machine === machine),
      ])
    return (await Promise.all([...site.hosts, ...site.others].map(placesOf))).flat()
  }
  return eventually('all containers listen', WAIT_MS, findPlaces, 1000)
}

async function findContainers(host: Host): Promise<readonly Omit<Place, 'addresses'>[]> {
  const ids = await host.docker('ps', '-q')
  if (ids === '') return []
  const lines = await host.docker('inspect', '-f', '{{.State.Pid}} {{index .Args 1}}', ...ids.split('\n'))
  return lines.split('\n').map(line => {
    const [pid, member] = line.split(' ')
    return {
      name: `${member}@${host.name}`,
      member,
      machine: host,
      namespace: `/proc/${pid}/ns/net`,
      heardFile: `/proc/${pid}/root${HEARD_FILE}`,
    }
  })
}

/** @throws while a place of the machine does not listen yet, or cannot use an IPv6 address yet */
async function withAddresses(machine: Machine, places: readonly Omit<Place, 'addresses'>[]): Promise<readonly Place[]> {
  const commands = places.map(({ member, namespace, heardFile }) => {
    const enter = member === undefined ? '' : `nsenter --net=${namespace}`
    return `test -e ${heardFile}; ${enter} ip -o address show scope global; echo ===`
  })
  const text = await machine.sh(commands.join('\n'))
  assert.doesNotMatch(text, /tentative/)
  const parts = text.split('===')
  return places.map((place, at) => ({ ...place, addresses: parts[at]?.match(/(?<=inet6? )[^/ ]+/g) ?? [] }))
}
