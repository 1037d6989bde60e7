import { crc32c } from '../../platform/storage/crc32c.ts'
import { sha256 } from '../../system/sha256.ts'

/** Size of a slot in the on-disk ring buffer, which holds the sums of one time step. */
export const SLOT_BYTES = 8_192
/** Checksum, number of the step, samples, services, and the host's three sums: four bytes each. */
const HEAD_BYTES = 28
/** A key of eight bytes, and two sums. */
const SERVICE_BYTES = 16
/** Maximum services stored per node and time step. Beyond it, those that used the most memory are kept. */
export const SERVICES_MAX = 510

export interface Usage {
  cpus: number
  memoryBytes: number
}

/** The samples of one step of time, added up. A mean is a sum divided by `samples`. */
export class LoadSums {
  /** The time divided by the length of a step. */
  readonly step: number
  samples = 0
  readonly host = { cpus: 0, memoryBytes: 0, disk: 0 }
  /** By serviceKey(). */
  readonly services = new Map<bigint, Usage>()

  constructor(step: number) {
    this.step = step
  }

  /** Undefined for a slot that is empty, torn, or of another step. */
  static read(slot: Buffer, step: number): LoadSums | undefined {
    if (slot.length < HEAD_BYTES || slot.readUInt32LE(4) !== step) return undefined
    const end = HEAD_BYTES + slot.readUInt32LE(12) * SERVICE_BYTES
    if (end > slot.length || slot.readUInt32LE(0) !== crc32c(slot.subarray(4, end))) return undefined
    const sums = new LoadSums(step)
    const usageAt = (at: number): Usage => ({ cpus: slot.readFloatLE(at), memoryBytes: slot.readFloatLE(at + 4) })
    sums.samples = slot.readUInt32LE(8)
    Object.assign(sums.host, usageAt(16), { disk: slot.readFloatLE(24) })
    for (let at = HEAD_BYTES; at < end; at += SERVICE_BYTES)
      sums.services.set(slot.readBigUInt64LE(at), usageAt(at + 8))
    return sums
  }

  addService(key: bigint, { cpus, memoryBytes }: Readonly<Usage>): void {
    const sum = this.services.get(key) ?? { cpus: 0, memoryBytes: 0 }
    sum.cpus += cpus
    sum.memoryBytes += memoryBytes
    this.services.set(key, sum)
  }

  add({ samples, host, services }: LoadSums): this {
    this.samples += samples
    for (const column of ['cpus', 'memoryBytes', 'disk'] as const) this.host[column] += host[column]
    for (const [key, usage] of services) this.addService(key, usage)
    return this
  }

  /** At most SLOT_BYTES. */
  toBytes(): Buffer {
    const services = [...this.services].sort(([, a], [, b]) => b.memoryBytes - a.memoryBytes).slice(0, SERVICES_MAX)
    const bytes = Buffer.alloc(HEAD_BYTES + services.length * SERVICE_BYTES)
    let at = 4
    for (const number of [this.step, this.samples, services.length]) at = bytes.writeUInt32LE(number, at)
    for (const sum of [this.host.cpus, this.host.memoryBytes, this.host.disk]) at = bytes.writeFloatLE(sum, at)
    for (const [key, { cpus, memoryBytes }] of services) {
      at = bytes.writeBigUInt64LE(key, at)
      for (const sum of [cpus, memoryBytes]) at = bytes.writeFloatLE(sum, at)
    }
    bytes.writeUInt32LE(crc32c(bytes.subarray(4)))
    return bytes
  }
}

/** An 8-byte hash that replaces a service's id on disk, at a third of its size. */
export function serviceKey(serviceId: string): bigint {
  return sha256(serviceId).readBigUInt64LE()
}
