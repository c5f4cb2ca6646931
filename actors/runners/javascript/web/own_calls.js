// Decide whether JobD calls a script's entry function.
//
// The rule: a script that refers to the function is its only caller, and JobD only takes the result.
// A script has given up if it catches an error on its way to a call, or sets a failing exit code.
// It then gets a warning, unless it stops with `process.exit()`.
//
// A job that ignores `unclear_entry`, as stored work does, has the earlier rule: JobD waits until
// the script has nothing left to do, and calls the function if the script hasn't called or skipped it.
(host) => {
  "use strict";
  const { Promise, Proxy } = globalThis;
  const { apply } = Reflect;
  const NAMES_CONTEXT = /^(?:[^(=]*\(\s*|async )?(?:ctx|context)\b/; // as a function's first parameter
  const INTERVAL_WAIT_MS = 5000;
  const entries = new Map(); // by function, and by its proxy
  let calledByJobd;
  let round = "first"; // of background work: "again" once JobD waits for the script, and then "past"
  let hasCaught = false;
  let hasHandledRejection = false;

  const caught = () => {
    hasCaught = true;
  };

  // `catch` blocks call `caught` themselves. This does the same for the handlers of promises.
  const { then } = Promise.prototype;
  const watchHandlers = () => {
    Promise.prototype.then = function (onResult, onError) {
      if (typeof onError !== "function") return apply(then, this, [onResult]);
      const handle = (error) => {
        hasHandledRejection = true;
        return onError(error);
      };
      return apply(then, this, [onResult, handle]);
    };
  };

  // Make a script's own call. Its errors are the script's, and its first success gives the output.
  const callOwn = (entry, call) => {
    const order = ++entry.calls;
    const succeeded = (result) => {
      const isOutermost = order < entry.resultOrder; // a recursive call ends before its caller
      if (!isOutermost) return result;
      Object.assign(entry, { result, resultOrder: order });
      entry.onResult?.(result);
      return result;
    };
    const result = call();
    if (!(result instanceof Promise)) return succeeded(result);
    entry.first ??= result;
    return result.then(succeeded);
  };

  // Return a stand-in for a function, which notices the calls wherever the script passes it.
  const use = (run) => {
    if (typeof run !== "function") return run;
    if (entries.has(run)) return entries.get(run).proxy;
    const entry = { calls: 0, resultOrder: Infinity };
    entry.proxy = new Proxy(run, {
      apply(_, receiver, values) {
        const call = () => (receiver === undefined ? run(...values) : apply(run, receiver, values));
        if (calledByJobd !== run) return callOwn(entry, call);
        host.notice(
          "entry_runs_twice",
          `${run.name}() runs a second time, because JobD had already called it`,
          "If that isn't intended, use `await` at the top level.",
        );
        return call();
      },
    });
    entries.set(run, entry).set(entry.proxy, entry);
    return entry.proxy;
  };

  // Return a stand-in for a function of background work, which labels the timers that it sets.
  const aside = (work) => {
    if (round === "past" || typeof work !== "function") return work;
    return (...values) => host.web("timers").withLabel(round, () => work(...values));
  };

  // Waiting for a timer that the function clears, or for a loop that it stops, would be a deadlock.
  // An interval or any other timer of background work may still lead to the call, so its time is limited.
  const waitForScript = async (entry) => {
    const { ignore } = host.web("timers");
    const isOfEntry = (timer) => timer.label === "again" || host.code.timersOfEntry?.includes(timer.id);
    round = "again";
    ignore(isOfEntry);
    const limit = host.after(INTERVAL_WAIT_MS, () => {
      if (entry.calls > 0) return;
      const isBackground = (timer) => host.code.mayStopAllTimers || timer.label === "first";
      ignore((timer) => timer.isInterval || isBackground(timer) || isOfEntry(timer));
    });
    host.inBackground(limit);
    await host.idle();
    host.stop(limit);
    ignore(undefined);
  };

  const hasGivenUp = (mayCallLater) => {
    const hasFailed = (host.node?.process.exitCode & 255) !== 0;
    return hasCaught || hasFailed || (hasHandledRejection && mayCallLater);
  };

  const reportGivingUp = (name) =>
    host.notice(
      "entry_not_called",
      `the script ended after an error, without calling ${name}()`,
      `To have JobD always call it, set \`function: ${name}\` in the job's spec.`,
    );

  // Let the worker judge the job by its effects. See `entry.py`.
  const reportUncalled = (name, how) => host.send("u", `${name} ${how}`);

  // Apply the rule, and return whether JobD has to call the function.
  const byReferences = async (name, entry, { isAlias, mayCallLater }) => {
    const { mentioned, used, called, hasExports } = host.code;
    const isReferredTo = mentioned.includes(name) || (isAlias && mentioned.length > 1);
    round = "past";
    if (entry.calls > 0 || !isReferredTo) return entry.calls === 0;
    if (mayCallLater || used.some((other) => other !== name)) await host.idle();
    if ([...entries.values()].some((each) => each.calls > 0)) return false; // `run` may be a helper of `main`
    if (hasExports) reportUncalled(name, "exported");
    else if (hasGivenUp(mayCallLater)) reportGivingUp(name);
    else reportUncalled(name, called.includes(name) ? "skipped" : "mentioned");
    return false;
  };

  // Apply the earlier rule, and return the same.
  const byEarlierRule = async (name, entry, { run, mayCallLater }) => {
    const { used, called, hasExports, timersOfEntry } = host.code;
    const takesContext = run.length > 0;
    // Such a function is written for JobD, and may have to clear a timer of the top-level code.
    const isForJobd = takesContext && (hasExports || NAMES_CONTEXT.test(run));
    const isPlainScript = !hasExports && !takesContext;
    // JobD doesn't wait for a timer that the function clears, so it can't see such a script end.
    const mayNeedEntry = mayCallLater && timersOfEntry?.some(Boolean);
    const decidesItself = isPlainScript && called.includes(name) && !mayNeedEntry;
    if (entry.calls === 0 && mayCallLater && !isForJobd) await (decidesItself ? host.idle() : waitForScript(entry));
    round = "past";
    if (entry.calls > 0 || !used.includes(name)) return entry.calls === 0;
    if (isPlainScript && hasGivenUp(mayCallLater)) reportGivingUp(name);
    else if (decidesItself) reportUncalled(name, "skipped");
    else {
      if (mayCallLater) calledByJobd = run;
      return true;
    }
    return false;
  };

  // Return whether JobD has to call the function. If not, `onResult` gets the script's own result.
  const isLeftToJobd = async (name, run, onResult) => {
    const { used, usedLater } = host.code;
    const isAlias = entries.get(run)?.proxy === run; // as in `export const run = main`
    const isHandedOn = entries.has(run) && used.includes(name) && !isAlias;
    const mayCallLater = isHandedOn || usedLater.includes(name);
    const entry = entries.get(use(run));
    entry.onResult = onResult;
    onResult(entry.result);
    const rule = host.callsUnclearEntry ? byEarlierRule : byReferences;
    const isLeft = await rule(name, entry, { run, isAlias, mayCallLater });
    if (isLeft) entry.onResult = undefined;
    else await entry.first?.catch(() => {});
    return isLeft;
  };

  return { use, aside, caught, watchHandlers, isLeftToJobd };
}
