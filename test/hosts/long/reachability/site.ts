/** The machines of one engine, and the places on them that probes come from and go to. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { HEARD_FILE, IMAGE, lanAddress, serveWords, type Layout } from './layout.ts'

export const WAIT_MS = 300_000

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
  const source = 'test/hosts/long/reachability/probe.c'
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
  readonly script: string
  socket(host: number): string
}

/** A host of the lab, or with the number 254 the namespace of its bridge. */
export function labMachine(lab: Omit<Hosts, 'socket'>, name: string, number: number): Machine {
  const enter = [lab.script, ...(number === 254 ? ['client'] : ['exec', String(number)])]
  const sh = async (script: string, input = ''): Promise<string> =>
    printed(run('bash', [...enter, 'bash', '-ec', script], { env: { LAB: lab.name }, input }), script)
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
      `ip address add ${lanAddress(machine.number, 6)}/64 dev ${machine.number === 254 ? 'br0' : 'eth0'} nodad
      ${machine.number === 254 ? '' : `ip route add default via ${lanAddress(254, 6)}`}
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
    const machines = [...site.hosts, ...site.others].map(machine => ({
      name: machine.name,
      member: undefined,
      machine,
      namespace: 'own',
      heardFile: heardFileOf(machine),
    }))
    return Promise.all([...machines, ...containers].map(withAddresses))
  }
  return eventually('all containers listen', WAIT_MS, findPlaces, 500)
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

/** @throws while the place does not listen yet, or cannot use an IPv6 address yet */
async function withAddresses(place: Omit<Place, 'addresses'>): Promise<Place> {
  const enter = place.member === undefined ? '' : `nsenter --net=${place.namespace}`
  const text = await place.machine.sh(`test -e ${place.heardFile}; ${enter} ip -o address`)
  const lines = text.split('\n').filter(line => line.includes('scope global'))
  assert.doesNotMatch(lines.join('\n'), /tentative/)
  return { ...place, addresses: lines.flatMap(line => /inet6? ([^/ ]+)/.exec(line)?.[1] ?? []) }
}
