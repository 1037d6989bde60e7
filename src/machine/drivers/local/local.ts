import { existsSync } from 'node:fs'
import { chmod, mkdir } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import process from 'node:process'
import { ShoalError } from '../../../base/errors.ts'
import { KeyedMutex } from '../../../base/async/keyed-mutex.ts'
import { badOption, checkName, checkOrder, resolveOptions, unknownChoice, wholeNumber } from '../driver-options.ts'
import type {
  DriverOptions,
  DriverDeps,
  MachineAction,
  MachineDriver,
  MachineOrder,
  ProvidedMachine,
  Quote,
  TaggedResource,
} from '../driver.ts'
import { waitFor } from '../wait-for.ts'
import { DEBIAN_IMAGE, ensureDebianImage, IMAGE_PROGRAMS } from './debian-image.ts'
import { MachineStore, type MachineRecord } from './machine-store.ts'
import { checkSubnet, connectTap, prefixOf, prefixOfSubnet, removeBridge } from './network.ts'
import { localFailure, Programs, unusableHost } from './programs.ts'
import { answersSsh, hasKvm, pressPowerButton, qemuPid, startQemu, writeSeed } from './qemu.ts'

const ROOT = '/var/lib/shoal-local'
const DEFAULTS = {
  size: '2x2048',
  image: DEBIAN_IMAGE,
  disk: '20',
  subnet: '192.168.213.0/24',
  accel: 'auto',
  mirror: '',
}

export function openLocal(deps: DriverDeps): MachineDriver {
  if (process.platform !== 'linux' || process.arch !== 'x64')
    throw unusableHost('the driver local needs Linux on x86-64: use another driver, or existing hosts')
  return new LocalDriver(deps)
}

function readSettings(given: DriverOptions) {
  const options = resolveOptions('local', DEFAULTS, given)
  const { size, accel, image, mirror } = options
  const [, cpus, memory] = /^([1-9]\d?)x(\d+)$/.exec(size) ?? []
  if (cpus === undefined || Number(memory) < 256)
    throw badOption(`unknown size "${size}": give processors and at least 256 MiB of memory, as in ${DEFAULTS.size}`)
  if (!['auto', 'kvm', 'tcg'].includes(accel)) throw unknownChoice('accel', accel, 'of qemu', ['auto', 'kvm', 'tcg'])
  if (mirror !== '' && !/^https?:\/\/\S+$/.test(mirror)) throw badOption(`the mirror "${mirror}" is no http(s):// URL`)
  return {
    options: { ...options, image: image === DEBIAN_IMAGE ? image : resolve(image) },
    cpus: Number(cpus),
    memoryMib: Number(memory),
    diskGib: wholeNumber('disk', options.disk, 4),
    prefix: prefixOfSubnet(options.subnet),
    accelerators: accel !== 'auto' ? [accel] : hasKvm() ? ['kvm', 'tcg'] : ['tcg'],
  }
}

/** Virtual machines on this computer, by qemu. */
class LocalDriver implements MachineDriver {
  readonly #deps: DriverDeps
  readonly #programs: Programs
  readonly #store: MachineStore
  readonly #byName = new KeyedMutex()

  constructor(deps: DriverDeps) {
    this.#deps = deps
    this.#programs = new Programs(deps.environment)
    this.#store = new MachineStore(resolve(deps.environment.SHOAL_LOCAL_ROOT || ROOT))
  }

  async check(orders: readonly MachineOrder[], signal: AbortSignal): Promise<readonly Quote[]> {
    const quotes: Quote[] = []
    for (const order of orders) quotes.push(await this.#quote(order, signal))
    return quotes
  }

  /** Validates an order and this host, and describes the machine. The result has `system` only for a new machine. */
  async #quote(order: MachineOrder, signal: AbortSignal): Promise<Quote> {
    checkOrder(order)
    const { options, cpus, memoryMib, prefix } = readSettings(order.options)
    const isDebian = options.image === DEBIAN_IMAGE
    const isNew = (await this.#store.read(order.name)) === undefined
    // An existing machine has its own copy of the image, so only a new one needs the file.
    if (!isDebian && !existsSync(options.image) && isNew)
      throw badOption(`unknown image "${options.image}": give ${DEBIAN_IMAGE}, or the path of a cloud image`)
    requireRoot()
    this.#programs.require(['qemu-system-x86_64', 'qemu-img', 'ip', ...(isDebian ? IMAGE_PROGRAMS : [])])
    await checkSubnet(this.#programs, prefix, signal)
    const description = `${cpus} processors and ${memoryMib} MiB with ${options.image} on this computer`
    return { description, ...(isNew && { system: { architecture: 'amd64', image: basename(options.image) } }) }
  }

  async create(order: MachineOrder, signal: AbortSignal): Promise<ProvidedMachine> {
    await this.#quote(order, signal)
    return this.#byName.run(order.name, async () => {
      const record = (await this.#store.read(order.name)) ?? (await this.#makeFiles(order, signal))
      await this.#start(record, signal)
      return this.#describe(record)
    })
  }

  async find(name: string, options: DriverOptions): Promise<ProvidedMachine | undefined> {
    checkName(name)
    readSettings(options)
    const record = await this.#store.read(name)
    return record && this.#describe(record)
  }

  async act({ name, options }: ProvidedMachine, action: MachineAction, signal: AbortSignal): Promise<void> {
    checkName(name)
    requireRoot()
    const record = await this.#store.read(name)
    if (action === 'remove') {
      await this.#stop(name, 'kill', signal)
      await this.#store.remove(name)
      const { prefix } = readSettings(record?.options ?? options)
      const isUsed = (await this.#store.addresses()).some(address => prefixOf(address) === prefix)
      if (!isUsed) await removeBridge(this.#programs, prefix, signal)
    } else if (record === undefined) {
      const message = `this computer has no local machine "${name}": run the command where it was created`
      throw new ShoalError('not-found', 'provider-not-found', message)
    } else if (action === 'start') await this.#start(record, signal)
    else await this.#stop(name, action, signal)
  }

  async listTagged(options: DriverOptions): Promise<readonly TaggedResource[]> {
    readSettings(options)
    return (await this.#store.names()).map(name => ({ kind: 'server', id: this.#store.folderOf(name), machine: name }))
  }

  async #describe({ name, address, options }: MachineRecord): Promise<ProvidedMachine> {
    const folder = this.#store.folderOf(name)
    const state = (await qemuPid(folder)) === undefined ? 'stopped' : 'running'
    return { name, id: folder, state, address, privateAddress: address, sshUser: 'root', options }
  }

  async #makeFiles(order: MachineOrder, signal: AbortSignal): Promise<MachineRecord> {
    const { name } = order
    const { options, prefix, diskGib } = readSettings(order.options)
    const image =
      options.image === DEBIAN_IMAGE
        ? await ensureDebianImage(this.#programs, this.#store.images, options.mirror, signal)
        : options.image
    const folder = this.#store.folderOf(name)
    const disk = join(folder, 'disk.qcow2')
    const qemuImg = (...words: string[]) => this.#programs.run('qemu-img', words, signal)
    await mkdir(folder, { recursive: true })
    try {
      // The disk is an overlay on the built-in Debian image, but a full copy of a user's image, so that the user may
      // move or replace that file.
      if (options.image === DEBIAN_IMAGE) await qemuImg('create', '-f', 'qcow2', '-F', 'raw', '-b', image, disk)
      else await qemuImg('convert', '-O', 'qcow2', image, disk)
      await qemuImg('resize', disk, `${diskGib}G`)
      await chmod(disk, 0o600)
      const address = await this.#store.claimAddress(name, prefix)
      await writeSeed(join(folder, 'seed'), name, address, checkOrder(order))
      const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== ''))
      const record = { name, address, options: given }
      await this.#store.write(record)
      return record
    } catch (error) {
      await this.#store.remove(name)
      throw error
    }
  }

  async #start({ name, address, options }: MachineRecord, signal: AbortSignal): Promise<void> {
    const folder = this.#store.folderOf(name)
    if ((await qemuPid(folder)) === undefined)
      await startQemu(this.#programs, { ...readSettings(options), folder, address }, signal)
    await connectTap(this.#programs, address, signal)
    const log = join(folder, 'console.log')
    await waitFor(`SSH on ${name} (${log})`, { ...this.#deps, signal }, async () => {
      if ((await qemuPid(folder)) === undefined) throw localFailure(`${name} ended while it booted: see ${log}`)
      return answersSsh(address)
    })
  }

  async #stop(name: string, action: 'stop' | 'kill', signal: AbortSignal): Promise<void> {
    const folder = this.#store.folderOf(name)
    await waitFor(`${name} to stop`, { ...this.#deps, signal }, async () => {
      const pid = await qemuPid(folder)
      if (pid === undefined) return true
      // Press the power button on every poll, because a machine that is still booting ignores it.
      if (action === 'stop') await pressPowerButton(folder)
      else killIfRunning(pid)
      return false
    })
  }
}

function killIfRunning(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

function requireRoot(): void {
  if (process.getuid?.() !== 0)
    throw unusableHost('the driver local needs root to create its network bridge: run the command with sudo')
}
