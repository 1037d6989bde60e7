import { Socket } from 'node:net'

/** Whether a connection goes to one of these ports of 127.0.0.1. A host name is refused, so nothing is resolved. */
export function isPermitted(target: { host?: unknown; port?: unknown }, ports: ReadonlySet<number>): boolean {
  return target.host === '127.0.0.1' && ports.has(Number(target.port))
}

/** Fails every connection of this process before it is made, except those to the test's own servers on loopback. */
export class LoopbackGuard implements Disposable {
  readonly ports = new Set<number>()
  readonly refused: string[] = []
  readonly #original = Reflect.get(Socket.prototype, 'connect') as (...parameters: unknown[]) => Socket

  constructor() {
    const { ports, refused } = this
    const original = this.#original
    Reflect.set(Socket.prototype, 'connect', function (this: Socket, ...parameters: unknown[]) {
      // `net.connect` passes its arguments as one array.
      const [first, second] = parameters.flat()
      const target = (typeof first === 'object' ? first : { port: first, host: second }) as Record<string, unknown>
      if (isPermitted(target, ports)) return original.apply(this, parameters)
      refused.push(`${String(target.host)}:${String(target.port)}`)
      throw new Error(`the test may not connect to ${refused.at(-1)}`)
    })
  }

  [Symbol.dispose](): void {
    Reflect.set(Socket.prototype, 'connect', this.#original)
  }
}
