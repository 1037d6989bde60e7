/** Traefik and Shoal's HAProxy, each given the same labels. Both need a network namespace of their own. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { desiredProxyState } from '../../../../../src/features/ingress/node/proxy/ingress-state.ts'
import { renderProxyConfig } from '../../../../../src/features/ingress/node/proxy/proxy-config.ts'
import { make } from '../../../../../src/api/codec/codec.ts'
import { certificatePair } from '../../../../support/certificate-pair.ts'
import { eventually } from '../../../../support/until.ts'
import type { Stack } from './stacks.ts'

const START_MS = 60_000
export const SHOAL_ADDRESS = '127.0.0.2'
const TRAEFIK_API = '127.0.0.3:8080'
/** One address has only one entry point for a port. */
export const ENTRY_POINTS: Readonly<Record<string, readonly [address: string, port: number]>> = {
  web: ['127.0.0.3', 80],
  websecure: ['127.0.0.3', 443],
  http: ['127.0.0.4', 80],
  https: ['127.0.0.4', 443],
  'web-secure': ['127.0.0.5', 443],
}

/** With one task. */
export interface Service {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly address: string
}

export function servicesOf(stacks: readonly Stack[]): readonly Service[] {
  return stacks
    .flatMap(({ services }) => Object.entries(services))
    .map(([name, labels], at) => ({ name, labels, address: `127.0.1.${at + 1}` }))
}

/** @returns what Shoal could not serve */
export async function startShoal(folder: string, stacks: readonly Stack[]): Promise<readonly string[]> {
  // Traefik's own service is gone where the ingress has taken its place.
  const services = servicesOf(stacks)
    .filter(({ name }) => name !== 'traefik')
    .map(({ name, labels, address }) =>
      make('NetworkService', { serviceId: name, name, names: [name], backends: [address], httpLabels: labels }),
    )
  const hosts = new Set(stacks.flatMap(stack => (stack.isPlain === true ? [] : stack.hosts)))
  const secrets = [...hosts].map(host => {
    const spec = { annotations: { name: host, labels: {} }, data: Buffer.from(certificatePair(host)) }
    return [host, make('Secret', { id: host, spec, certificate: { host } })] as const
  })
  const state = desiredProxyState(make('NetworkTable', { networkId: 'ingress', services }), new Map(secrets))
  const listen = { http: `${SHOAL_ADDRESS}:80`, https: `${SHOAL_ADDRESS}:443` }
  const { files, faults } = renderProxyConfig(state, { folder, controlSocket: join(folder, 'control.sock'), listen })
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
  keepRunning('haproxy', ['-db', '-f', join(folder, 'haproxy.cfg')])
  await eventually('HAProxy answers', START_MS, () => fetch(`http://${listen.http}/`))
  return faults
}

/** @returns the routers that Traefik could not serve */
export async function startTraefik(
  program: string,
  folder: string,
  stacks: readonly Stack[],
): Promise<readonly string[]> {
  const services = servicesOf(stacks)
  const hosts = join(folder, 'hosts')
  writeFileSync(hosts, services.map(({ name, address }) => `${address} ${name}\n`).join(''))
  execFileSync('mount', ['--bind', hosts, '/etc/hosts'])
  const socket = join(folder, 'docker.sock')
  await serveSwarm(socket, services)
  const flags = [
    '--global.checkNewVersion=false',
    '--global.sendAnonymousUsage=false',
    '--log.level=FATAL',
    '--api.insecure',
    `--entryPoints.traefik.address=${TRAEFIK_API}`,
    `--providers.swarm.endpoint=unix://${socket}`,
    '--providers.swarm.exposedByDefault=false',
    ...Object.entries(ENTRY_POINTS).map(([name, place]) => `--entryPoints.${name}.address=${place.join(':')}`),
  ]
  keepRunning(program, flags)
  const routers = await eventually('Traefik has read the labels', START_MS, async () => {
    const answer = await fetch(`http://${TRAEFIK_API}/api/http/routers?per_page=1000`)
    const all = (await answer.json()) as readonly { name: string; status: string; error?: string[] }[]
    return all.some(({ name }) => name.endsWith('@swarm')) ? all : undefined
  })
  return routers.filter(({ status }) => status === 'disabled').map(({ name, error }) => `${name}: ${error?.join()}`)
}

/** The end of a proxy ends the comparison. */
function keepRunning(program: string, args: readonly string[]): void {
  spawn(program, args, { stdio: ['ignore', 2, 2], env: { PATH: process.env.PATH } }).on('exit', (status, signal) => {
    throw new Error(`${program} ended with ${signal ?? status}`)
  })
}

/** The part of Docker's API from which Traefik's provider for Swarm reads services and their tasks. */
async function serveSwarm(socket: string, services: readonly Service[]): Promise<void> {
  const taskOf = ({ name, address }: Service): object => ({
    ID: name,
    Slot: 1,
    Status: { State: 'running' },
    NetworksAttachments: [{ Network: { ID: 'proxy' }, Addresses: [`${address}/8`] }],
  })
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://docker')
    const answers: Readonly<Record<string, unknown>> = {
      version: { Version: '28.0.0', ApiVersion: '1.48' },
      networks: [{ Id: 'proxy', Name: 'proxy' }],
      services: services.map(({ name, labels }) => ({ ID: name, Spec: { Name: name, Labels: labels } })),
      tasks: services.filter(({ name }) => searchParams.get('filters')?.includes(`"${name}":`)).map(taskOf),
    }
    response.writeHead(200, { 'Content-Type': 'application/json', 'Api-Version': '1.48' })
    response.end(JSON.stringify(answers[pathname.split('/').at(-1) ?? ''] ?? {}))
  })
  await once(server.listen(socket), 'listening')
}
