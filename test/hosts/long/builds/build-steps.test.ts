/** What RUN sees and what it leaves in the image, on Shoal and on a real dockerd. */
import assert from 'node:assert/strict'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { installPlugins } from '../../../support/current-clients.ts'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { run } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'

/** Lines after `FROM busybox`; what they write to /out is compared, with the names, owners and modes of all files. */
const CASES: Readonly<Record<string, readonly string[]>> = {
  'a step has the surroundings that BuildKit gives it': [
    'RUN (env | sort; hostname; umask; id; grep -E "Cap|NoNew|Seccomp:" /proc/self/status; ls -A / /etc) >/out',
    'RUN --network=none (cat /etc/hosts; echo x >>/etc/hosts || echo x >/etc/resolv.conf || ls /sys/class/net) >>/out',
    'RUN echo u:x:7:8::/home/u:/bin/sh >>/etc/passwd; echo g:x:9:u >>/etc/group; chmod 666 /out',
    ...['u', 'u:g', '7', '7:8', '77', '77:9'].flatMap(user => [`USER ${user}`, 'RUN (id; echo $HOME) >>/out']),
  ],
  'files with the names of those of containers stay in the layer': [
    'RUN ln -s /proc/mounts /etc/mtab; touch /.dockerenv /etc/hostname',
    'WORKDIR /gone',
    'RUN rmdir /gone',
    'USER 5:6',
    'RUN true',
  ],
  'the points of mounts go, unless the step or the image has something there': [
    'RUN mkdir -p /run /var /kept && ln -s /run /var/run',
    'RUN --mount=type=cache,target=/var/run/a/b --mount=type=tmpfs,target=/kept --mount=type=secret,id=s true',
    'RUN --mount=type=cache,target=/c/d --mount=source=file,target=/e/file --mount=type=ssh touch /c/own',
    'RUN --mount=type=secret,id=s,target=/f/g/h --mount=type=tmpfs,target=/f/t chmod 700 /f',
  ],
  'mounts have the owners, modes and rights of their options': [
    'WORKDIR /w',
    'RUN --mount=type=bind (cat file; touch new || echo read-only) >/out',
    'RUN --mount=rw,id=x touch new && rm file',
    'RUN --mount=target=a --mount=type=cache,target=a/sub,uid=3,mode=2750 stat -c "%n %u %g %a" a/* >>/out',
    'RUN --mount=type=tmpfs,size=1m,rw cp /bin/busybox . || true; df /w | grep -c 1024 >>/out; stat -c %a . >>/out',
    'RUN --mount=type=tmpfs cp /bin/busybox . && ./busybox echo executable >>/out',
    'RUN --mount=type=tmpfs,target=/new/t stat -c %a /new /new/t >>/out',
    'RUN --mount=type=tmpfs,ro touch x || echo read-only >>/out',
    'RUN --mount=type=secret,id=s,target=s,uid=4,mode=440 (cat s; stat -c "%u %g %a" s) >>/out',
    'RUN --mount=type=secret,id=none,env=A --mount=type=secret,id=s,env=B --mount=type=ssh env | sort >>/out',
    'RUN --mount=type=cache,from=busybox,source=/etc,target=/c (ls /c; touch /c/new) >>/out',
    'RUN --mount=type=cache,id=k,target=/k mkdir -p /k/in && touch /k/in/x && ln -sfn /in /k/link',
    'RUN --mount=type=cache,id=k,source=link,target=/k --mount=from=scratch,target=/n ls /k /n >>/out',
    'RUN --mount=type=cache,id=k,target=/same --mount=type=tmpfs,target=/same ls /same >>/out',
  ],
  'a script runs by its interpreter, and a step by its mounts alone': [
    'RUN <<RUNME\n#!/bin/sh\n(echo $0; stat -c "%u %a" $0; ls /dev/pipes) >/out\nRUNME',
    'FROM scratch',
    'COPY --from=0 /out /out',
    'RUN --mount=from=busybox,source=/bin,target=/bin ls -A / >>/out',
  ],
  'a step finds no port taken by the one before': [
    'RUN httpd -p 81 -h /etc && wget -qO /out http://localhost:81/passwd',
    'RUN cat /proc/net/tcp* | grep -c ":0051 " >>/out || true',
  ],
}

let peer: Peer
const path = (name: string): string => join(peer.folder, name)

before(async () => {
  peer = await Peer.up('shoalsteps')
  await peer.lab('start', '1')
  installPlugins(path('config'))
  mkdirSync(path('project/sub'), { recursive: true })
  writeFileSync(path('project/file'), 'of the context\n')
  writeFileSync(path('project/.dockerignore'), 'Dockerfile\n')
  await sh(path('h1/shoal.sock'), `docker import ${path('busybox.tar')} busybox:latest`)
})
after(() => peer[Symbol.asyncDispose]())

async function sh(socket: string, script: string): Promise<string> {
  const env = { DOCKER_HOST: `unix://${socket}`, DOCKER_CONFIG: path('config'), PATH: CURRENT_DOCKER.path, S: 'hidden' }
  const { status, stdout, stderr } = await run('sh', ['-ec', `cd ${path('project')}; ${script}`], { env })
  assert.equal(status, 0, stderr)
  return stdout
}

async function built(socket: string): Promise<string> {
  rmSync(path('result'), { recursive: true, force: true })
  return sh(
    socket,
    'docker build --secret id=s,env=S --add-host other:10.1.2.3 -o type=tar,dest=../result.tar .; ' +
      'mkdir ../result; cd ../result; tar xpf ../result.tar; cat out || true; ' +
      'find . -mindepth 1 ! -path "./bin/*" -printf "%p %y %U %G %m %l\\n" | sort',
  )
}

for (const [name, lines] of Object.entries(CASES))
  test(name, async () => {
    writeFileSync(path('project/Dockerfile'), ['FROM busybox', ...lines, ''].join('\n'))
    assert.equal(await built(path('h1/shoal.sock')), await built(peer.socket()))
  })
