/** A real nginx as the reverse proxy of a client port, set up as the manual requires. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { Child } from '../child.ts';
import { freePorts } from '../free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';

/** Shorter than the default of a minute, and twice the interval of the web UI's pings. */
const IDLE_SECONDS = 20;

/** Starts nginx as one process, which ends with the test. Returns its `http://host:port`. */
export async function startNginx(t: Test, endpoint: string): Promise<string> {
  const directory = temporaryDirectory(t);
  const [port] = await freePorts(1);
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const configuration = `
    daemon off;
    master_process off;
    pid nginx.pid;
    error_log stderr info;
    events {}
    http {
      access_log off;
      ${folders.map((name) => `${name}_temp_path ${name};`).join(' ')}
      map $http_upgrade $wanted_connection { default upgrade; '' close; }
      server {
        listen 127.0.0.1:${port};
        location / {
          proxy_pass http://${endpoint};
          proxy_http_version 1.1;
          proxy_read_timeout ${IDLE_SECONDS}s;
          proxy_set_header Host $http_host;
          proxy_set_header Upgrade $http_upgrade;
          proxy_set_header Connection $wanted_connection;
        }
      }
    }`;
  writeFileSync(join(directory, 'nginx.conf'), configuration);
  const nginx = new Child(['nginx', '-e', 'stderr', '-p', directory, '-c', 'nginx.conf']);
  // It prints its version once it listens.
  await nginx.endWith(t).printed('nginx/');
  return `http://127.0.0.1:${port}`;
}
