/** OpenTofu with the provider kreuzwerker/docker, which conda-forge files under the name hashicorp/docker. */
import assert from 'node:assert/strict'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { missingPackages } from '../../../support/conda-packages.ts'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { eventually } from '../../../support/until.ts'
import { testOnBoth, WAIT_MS } from './tool-host.ts'

const FOLDER = join(homedir(), '.cache/shoal/opentofu-1.11.5')
const PACKAGES = ['opentofu=1.11.5', 'terraform-provider-docker=4.2.0']
const IMAGE = '127.0.0.1:5000/app:1'
const CONFIGURATION = `
terraform {
  required_providers {
    docker = { source = "registry.terraform.io/hashicorp/docker" }
  }
}
resource "docker_image" "site" {
  for_each = { buildx = false, legacy = true }
  name     = "tofu-\${each.key}"
  build {
    context            = "site"
    build_args         = { WAY = each.key }
    use_legacy_builder = each.value
  }
}
resource "docker_network" "back" { name = "tofu-back" }
resource "docker_volume" "data" { name = "tofu-data" }
resource "docker_container" "one" {
  for_each = docker_image.site
  name     = "tofu-\${each.key}"
  image    = each.value.image_id
  command  = ["sleep", "900"]
  networks_advanced { name = docker_network.back.name }
  volumes {
    volume_name    = docker_volume.data.name
    container_path = "/data"
  }
}
resource "docker_secret" "token" {
  name = "tofu-token"
  data = base64encode("hidden")
}
data "docker_image" "app" { name = "${IMAGE}" }
resource "docker_service" "web" {
  name = "tofu-web"
  task_spec {
    container_spec {
      image             = data.docker_image.app.repo_digest
      command           = ["sh", "-c", "trap exit TERM; sleep 900 & wait"]
      stop_grace_period = "1m"
      secrets {
        secret_id   = docker_secret.token.id
        secret_name = docker_secret.token.name
        file_name   = "token"
      }
    }
  }
}
`

testOnBoth('OpenTofu applies, then plans no change, and destroys everything', 'shoaltofu', async host => {
  assert.equal(await missingPackages(FOLDER, 'tofu', PACKAGES), false)
  const tofu = async (...args: readonly string[]): Promise<string> =>
    host.ok(join(FOLDER, 'bin/tofu'), ...args, '-no-color')
  await using _registry = await DebianRegistry.start(host.lab, 1, { address: '127.0.0.1', port: 5000 })
  await host.ok('sh', '-c', `docker tag busybox ${IMAGE} && docker push ${IMAGE}`)
  await host.ok('docker', 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  host.write({ 'main.tf': CONFIGURATION, 'site/Dockerfile': 'FROM busybox\nARG WAY\nRUN echo $WAY >/note\n' })
  await tofu('init', `-plugin-dir=${join(FOLDER, 'plugins')}`)

  assert.match(await tofu('apply', '-auto-approve'), /8 added/)
  for (const way of ['buildx', 'legacy'])
    assert.equal(await host.ok('docker', 'exec', `tofu-${way}`, 'cat', '/note'), way)
  const read = 'docker exec $(docker ps -q -f name=tofu-web) cat /run/secrets/token'
  assert.equal(await eventually('the task runs', WAIT_MS, async () => host.ok('sh', '-c', read)), 'hidden')
  assert.match(await tofu('plan', '-detailed-exitcode'), /No changes/)

  assert.match(await tofu('destroy', '-auto-approve'), /8 destroyed/)
  const list = 'docker ps -a; for kind in image network volume secret service; do docker $kind ls; done'
  await eventually('all is gone', WAIT_MS, async () => {
    assert.doesNotMatch(await host.ok('sh', '-ec', list), /tofu-/)
    return true
  })
})
