import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import type { Role } from '../../api/dashboard/access.ts'
import { Query } from '../server/query.ts'
import { array, json, type Reply } from '../server/reply.ts'
import { createAccessCheck } from './access-check.ts'

const HIDDEN = 'hunter2'
const Labels = { 'com.docker.stack.namespace': 'shown', 'shoal.http.auth': HIDDEN }
const process = { Image: 'shown', Env: [HIDDEN], Args: [HIDDEN], Cmd: [HIDDEN], Labels, AddedLater: HIDDEN }
const TaskTemplate = { ContainerSpec: process, LogDriver: { Options: { token: HIDDEN } } }
const service = { Spec: { Labels, TaskTemplate }, PreviousSpec: { TaskTemplate } }
const container = { Config: process, Args: [HIDDEN], State: { Health: { Log: [HIDDEN] } } }
const event = { Type: 'container', Action: `exec_start: login ${HIDDEN}`, Actor: { Attributes: Labels } }
const revision = { File: HIDDEN, RollbackNote: HIDDEN, Origin: { Person: 'shown', Variables: [HIDDEN] } }
const Fields = [
  { Path: 'TaskTemplate.ContainerSpec.Image', After: 'shown' },
  { Path: `TaskTemplate.ContainerSpec.Env.${HIDDEN}`, Before: HIDDEN },
  { Path: 'TaskTemplate.ContainerSpec.Args[0]', After: HIDDEN },
  { Path: `Labels."${HIDDEN}.Image"`, After: HIDDEN },
]

const REPLIES: readonly (readonly [route: string, reply: () => Reply])[] = [
  ['GET /services', () => json([service])],
  ['GET /services/{id}', () => json(service)],
  ['GET /tasks', () => array(Array.from({ length: 101 }), () => ({ Spec: TaskTemplate }))],
  ['GET /tasks/{id}', () => json({ Spec: TaskTemplate, Labels })],
  ['GET /shoal/stacks/{name}', () => json({ Revisions: [revision] })],
  ['GET /shoal/stacks/{name}/diff', () => json({ Changes: [{ Fields }] })],
  ['GET /configs', () => json([{ Spec: { Name: 'shown', Data: HIDDEN } }])],
  ['GET /configs/{id}', () => json({ Spec: { Name: 'shown', Data: HIDDEN } })],
  ['GET /secrets', () => json([{ Spec: { Name: 'shown', Driver: { Options: { token: HIDDEN } } } }])],
  ['GET /networks', () => json([{ Name: 'shown', Options: { token: HIDDEN } }])],
  ['GET /info', () => json({ Name: 'shown', HttpProxy: HIDDEN, Swarm: { Cluster: { Spec: HIDDEN } } })],
  ['GET /containers/json', () => json([{ Command: HIDDEN, Labels }])],
  ['GET /containers/{id}/json', () => json(container)],
  [
    'GET /containers/{id}/json',
    () => ({ kind: 'answer', status: 200, headers: {}, stream: Readable.from(Buffer.from(JSON.stringify(container))) }),
  ],
  [
    'GET /events',
    () => ({ kind: 'lines', progress: false, values: Readable.from([{ ...event, status: event.Action }]) }),
  ],
]

async function textFor(role: Role, route: string, handle: (query?: Query) => Reply, query = ''): Promise<string> {
  const caller = { role, via: 'tcp', name: () => 'ada' }
  const { signal } = new AbortController()
  const call = { caller, route, params: {}, query: new Query(query), signal, nameInBody: () => undefined }
  const reply = await createAccessCheck(() => {})(call, handle)
  if (reply.kind === 'answer') return String(await reply.stream.toArray())
  if (reply.kind === 'lines') return JSON.stringify(await Readable.from(reply.values).toArray())
  return JSON.stringify(reply.kind === 'array' ? [...reply.items] : reply)
}

test('only admins see environments, commands, labels, contents and options', async () => {
  for (const [route, reply] of REPLIES)
    for (const role of ['viewer', 'operator', 'admin'] as const) {
      const text = await textFor(role, route, reply)
      assert.deepEqual([text.includes('shown'), text.includes(HIDDEN)], [true, role === 'admin'], `${role} ${route}`)
    }
})

test('a reply that cannot be filtered is not sent', async () => {
  await assert.rejects(
    textFor('viewer', 'GET /services', () => ({ kind: 'text', status: 200, body: HIDDEN })),
    /cannot be filtered/,
  )
})

test('filters cannot confirm a guess of a hidden value', async () => {
  const ask = (role: Role, route: string, filters: object): Promise<string> =>
    textFor(role, `GET /${route}`, () => json([]), `filters=${JSON.stringify(filters)}`)
  for (const route of ['services', 'tasks', 'containers/json', 'secrets', 'configs', 'networks', 'events']) {
    for (const label of [['pin=1'], ['pin'], { 'pin=1': true }, ['com.docker.stack.namespace', 'pin=1']])
      await assert.rejects(ask('operator', route, { label }), /^ShoalError: the filter label=pin needs the role admin/)
    await ask('viewer', route, { label: ['com.docker.stack.namespace=shop'], name: ['web'] })
    await ask('admin', route, { label: ['pin=1'] })
  }
  for (const filters of [{ 'label!': ['pin=1'] }, { volume: ['data'] }, { annotation: ['a=b'] }])
    await assert.rejects(ask('viewer', 'containers/json', filters), { code: 'role-too-low' })
  await assert.rejects(ask('viewer', 'events', { event: ['exec_start: login x'] }), { code: 'role-too-low' })
})

test('only admins get the details of log lines', async () => {
  const details = (role: Role, kind: string): Promise<string> =>
    textFor(role, `GET /${kind}/{id}/logs`, query => json(query?.text('details') ?? 'as asked'), 'details=true')
  assert.match(await details('viewer', 'containers'), /"0"/)
  for (const kind of ['services', 'tasks']) assert.match(await details('operator', kind), /"context"/)
  assert.match(await details('admin', 'services'), /as asked/)
})

test('only admins see the names of volumes, images and plugins in events and in the audit log', async () => {
  const actions = ['volume create', 'image pull', 'plugin install', 'machine rmi', 'GET /images/{name...}/history']
  const entries = [...actions.map(Action => ({ Action, Object: HIDDEN })), { Action: 'node update', Object: 'shown' }]
  const events = [
    ...['volume', 'image', 'plugin'].map(Type => ({ Type, Actor: { ID: HIDDEN } })),
    ...entries.map(({ Action, Object: ID }) => ({ Type: 'audit', Action, Actor: { ID } })),
  ]
  for (const role of ['viewer', 'admin'] as const)
    for (const text of [
      await textFor(role, 'GET /shoal/audit', () => json(entries)),
      await textFor(role, 'GET /events', () => ({ kind: 'lines', progress: false, values: Readable.from(events) })),
    ])
      assert.deepEqual([text.includes('shown'), text.includes(HIDDEN)], [true, role === 'admin'])
})
