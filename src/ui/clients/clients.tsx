/** The Clients page: finds the clients that cause load, and stops them. */

import { Usage } from '../quotas/usage.tsx';
import { Activity } from './activity.tsx';
import './clients.css';

export function Clients() {
  return (
    <main class="clients">
      <h1>Clients</h1>
      <Usage />
      <h2>Load</h2>
      <Activity />
    </main>
  );
}
