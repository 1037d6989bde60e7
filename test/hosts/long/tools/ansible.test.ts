/** Ansible's modules compare what they ask for with what the engine answers, so any difference shows as a change. */
import assert from 'node:assert/strict'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { missingPackages } from '../../../support/conda-packages.ts'
import { eventually } from '../../../support/until.ts'
import { testOnBoth, WAIT_MS } from './tool-host.ts'

const FOLDER = join(homedir(), '.cache/shoal/ansible-13.4.0')
const PACKAGES = ['ansible=13.4.0', 'ansible-core=2.20.3', 'docker-py=7.1.0', 'jsondiff=2.2.1', 'python=3.12']
const PYTHON = join(FOLDER, 'bin/python')
const SLEEPER = { image: 'site', command: ['sleep', '900'], init: true }

/** The arguments of one task for each module. */
const TASKS = {
  docker_image_build: { name: 'site', path: 'site' },
  docker_network: { name: 'back', ipam_config: [{ subnet: '10.77.0.0/24' }], labels: { tier: 'back' } },
  docker_volume: { name: 'data', labels: { kept: 'yes' } },
  docker_container: {
    ...SLEEPER,
    name: 'one',
    env: { MODE: 'test' },
    memory: '64M',
    restart_policy: 'unless-stopped',
    published_ports: ['8080:80'],
    volumes: ['data:/data'],
    networks: [{ name: 'back', aliases: ['first'], ipv4_address: '10.77.0.9' }],
    healthcheck: { test: ['CMD', 'true'], interval: '30s' },
  },
  docker_container_copy_into: { container: 'one', content: 'copied', container_path: '/data/note', mode: 0o644 },
  docker_compose_v2: { project_name: 'local', definition: { services: { app: SLEEPER } } },
  docker_swarm: { advertise_addr: '10.99.0.1', task_history_retention_limit: 3 },
  docker_node: { hostname: 'h1', labels: { disk: 'fast' } },
  docker_secret: { name: 'token', data: 'hidden' },
  docker_config: { name: 'settings', data: 'shown' },
  docker_swarm_service: {
    ...SLEEPER,
    name: 'web',
    replicas: 1,
    secrets: [{ secret_name: 'token' }],
    configs: [{ config_name: 'settings', filename: '/settings' }],
    placement: { constraints: ['node.labels.disk==fast'] },
    limits: { memory: '64M' },
    update_config: { order: 'start-first', delay: '5s' },
    publish: [{ published_port: 8081, target_port: 80, mode: 'host' }],
  },
  docker_stack: { name: 'shop', resolve_image: 'never', compose: [{ version: '3.8', services: { app: SLEEPER } }] },
}

testOnBoth('a playbook changes everything once, and nothing at its second run', 'shoalansible', async host => {
  assert.equal(await missingPackages(FOLDER, 'ansible-playbook', PACKAGES), false)
  const tasks = Object.entries(TASKS).map(([module, args]) => ({ [`community.docker.${module}`]: args }))
  host.write({
    'site/Dockerfile': 'FROM busybox\nRUN echo built >/note\n',
    'play.yml': JSON.stringify([{ hosts: 'localhost', gather_facts: false, tasks }]),
  })
  for (const changed of [tasks.length, 0]) {
    const printed = await host.ok('ANSIBLE_PIPELINING=1', PYTHON, '-m', 'ansible', 'playbook', '--diff', 'play.yml')
    assert.match(printed, new RegExp(`ok=${tasks.length} +changed=${changed} `))
  }
  assert.equal(await host.ok('docker', 'exec', 'one', 'cat', '/note', '/data/note'), 'built\ncopied')
  const read = 'docker exec $(docker ps -q -f name=web.1) cat /run/secrets/token /settings'
  assert.equal(await eventually('the task runs', WAIT_MS, async () => host.ok('sh', '-c', read)), 'hiddenshown')
})
