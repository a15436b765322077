/**
 * Plays a run. Past moments come from the recording, and new ones from the simulator's worker.
 * Injecting a fault at a past moment replays the run up to there and continues differently.
 */

import { signal } from '@preact/signals';
import type {
  Intervention,
  LabGreeting,
  LabMoment,
  LabReply,
  LabRequest,
  SceneTitle,
} from '../../../include/laboratory.ts';
import { Film } from './film.ts';
import type { Place } from './link.ts';

/** An Intervention at the displayed moment. */
export type Meddling = Intervention extends infer Each
  ? Each extends Intervention
    ? Omit<Each, 'step'>
    : never
  : never;

/** Maximum real time that one frame adds to playback, however long it took. */
const PICTURE_MS_MAX = 100;

/** Controls the playback of a simulator run. */
export class Player {
  readonly scenes = signal<readonly SceneTitle[]>([]);
  readonly place = signal<Place | undefined>(undefined);
  readonly shown = signal<LabMoment | undefined>(undefined);
  /** Simulated time: that of the displayed moment, or slightly later while playing. */
  readonly atMs = signal(0);
  readonly isPlaying = signal(false);
  /** Simulated seconds per real second. */
  readonly speed = signal(0.25);
  /** True while the simulator replays up to a moment. */
  readonly isBusy = signal(false);
  readonly trouble = signal('');
  /** The member selected for fault injection. */
  readonly chosen = signal<number | undefined>(undefined);
  film = new Film();
  readonly #thread: Worker;
  /** Pending requests to the worker, oldest first. */
  readonly #asked: { readonly film: Film; readonly resolve: () => void }[] = [];
  /** Resolves when all pending requests are complete. */
  #before: Promise<void> = Promise.resolve();

  constructor() {
    this.#thread = new Worker('simulator.js', { type: 'module' });
    this.#thread.onmessage = ({ data }: MessageEvent<LabGreeting | LabReply>) => {
      if ('scenes' in data) this.scenes.value = data.scenes;
      else this.#hear(data);
    };
    this.#thread.onerror = (event) => {
      this.trouble.value = event.message || 'The simulator cannot be loaded.';
    };
  }

  /** True for a scripted scene, which is loaded in full and accepts no faults. */
  get isScene(): boolean {
    return this.place.value?.experiment.kind === 'scene';
  }

  /** Opens a run at a step. */
  async open(place: Place, isPlaying = false): Promise<void> {
    const { experiment, interventions, step } = place;
    this.isPlaying.value = false;
    this.isBusy.value = true;
    const film = new Film();
    this.place.value = place;
    await this.#ask({ kind: 'open', experiment, interventions, step }, film);
    if (this.place.value !== place) return; // A later `open` has superseded this one.
    this.film = film;
    this.isBusy.value = false;
    const slot = this.isScene ? film.moments.findIndex((moment) => moment.step >= step) : -1;
    this.#show(film.moments.at(slot));
    this.isPlaying.value = isPlaying;
  }

  /**
   * Advances playback by one frame.
   *
   * @param goneMs real time since the previous call
   */
  play(goneMs: number): void {
    const { last } = this.film;
    if (!this.isPlaying.value || this.#asked.length > 0 || last === undefined) return;
    const wantedMs = this.atMs.value + Math.min(goneMs, PICTURE_MS_MAX) * this.speed.value;
    if (wantedMs <= last.atMs) {
      this.#show(this.film.moments[this.film.slotAt(wantedMs)], wantedMs);
    } else if (this.#isOver(last)) {
      this.isPlaying.value = false;
      this.#show(last);
    } else {
      void this.#goOn({ kind: 'advance', atMs: wantedMs }, wantedMs);
    }
  }

  /** Moves to the next or previous moment. */
  async step(by: 1 | -1): Promise<void> {
    this.isPlaying.value = false;
    await this.#before;
    const { film } = this;
    const { last } = film;
    const known = film.moments[Math.max(0, film.slotAt(this.atMs.value) + by)];
    if (known !== undefined) this.#show(known);
    else if (last !== undefined && !this.#isOver(last)) await this.#goOn({ kind: 'step' });
  }

  /** Pauses and shows the recorded moment at `atMs`. */
  slideTo(atMs: number): void {
    this.isPlaying.value = false;
    this.#show(this.film.moments[this.film.slotAt(atMs)]);
  }

  /** Injects a fault at the displayed moment. */
  async meddle(meddling: Meddling): Promise<void> {
    await this.#before;
    const place = this.place.value;
    const moment = this.shown.value;
    if (place === undefined || moment === undefined) return;
    const { step } = moment;
    const intervention: Intervention = { ...meddling, step };
    const earlier = place.interventions.filter((one) => one.step <= step);
    const interventions = [...earlier, intervention];
    if (moment === this.film.last) {
      this.place.value = { ...place, interventions };
      await this.#goOn({ kind: 'intervene', intervention });
      return;
    }
    await this.open({ ...place, interventions, step }, this.isPlaying.value);
  }

  #isOver({ end }: LabMoment): boolean {
    return end !== undefined || this.isScene;
  }

  async #goOn(request: LabRequest, atMs = 0): Promise<void> {
    const { film } = this;
    await this.#ask(request, film);
    if (film !== this.film || film.last === undefined) return;
    this.#show(film.last, Math.max(atMs, film.last.atMs));
  }

  #ask(request: LabRequest, film: Film): Promise<void> {
    this.#thread.postMessage(request);
    this.#before = new Promise((resolve) => {
      this.#asked.push({ film, resolve });
    });
    return this.#before;
  }

  #hear({ moments, isDone, trouble = '' }: LabReply): void {
    const [first] = this.#asked;
    this.trouble.value = trouble;
    first?.film.add(moments);
    if (!isDone) return;
    this.#asked.shift();
    first?.resolve();
  }

  #show(moment: LabMoment | undefined, atMs = moment?.atMs ?? 0): void {
    this.shown.value = moment;
    this.atMs.value = atMs;
  }
}
