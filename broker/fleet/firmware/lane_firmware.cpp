// broker/fleet/firmware/lane_firmware.cpp
#include "broker/fleet/firmware/lane_firmware.hpp"

#include "broker/fleet/firmware/command_image.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_clients.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/json/json_object_writer.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t ticket_secret_bytes = 16;  // They follow one byte for the lane.
constexpr std::size_t placeholders_max = 16;

void add_refusal(JsonObjectWriter& out, const CommandVerdict& decided, const CommandRow& command) {
  using enum verdict::Wait::Reason;
  const auto* const wait = std::get_if<verdict::Wait>(&decided);
  const bool is_over = wait == nullptr || waits_for(decided, {ended, overdue});
  out.text("answer", is_over ? "stop" : "wait");
  if (is_over) {
    const CommandState state = state_of(command);
    out.text("reason", "the command is " + Bytes{has_ended(state) ? name(state) : "expired"});
  } else if (wait->reason == guard) {
    out.text("reason", "the guard does not hold: " + wait->guard_failure);
  } else {
    out.text("reason", wait->reason == pause ? "the rollout is paused" : "the command is held");
  }
}

}  // namespace

std::optional<LaneId> lane_of_ticket(BytesView ticket) {
  const auto bytes = decode_hex(ticket);
  if (!bytes || bytes->size() != 1 + ticket_secret_bytes) return std::nullopt;
  static_assert(cluster::lane_count == 256);
  return static_cast<unsigned char>(bytes->front());
}

// A download that has begun may go on while the car drives.
CommandVerdict LaneFirmware::decide_step(LaneState& lane, const CommandRow& command,
                                         FirmwareRequest::Step step) const {
  if (has_ended(state_of(command))) return verdict::Wait{verdict::Wait::Reason::ended};
  const bool checks_guard = step == FirmwareRequest::Step::install
                                ? context_.settings.planted != PlantedFault::install_unchecked
                                : state_of(command) == CommandState::queued;
  return commands_.decide(lane, command,
                          checks_guard ? CommandPurpose::repeat : CommandPurpose::reported_job);
}

const Bytes& LaneFirmware::issue(const verdict::Send& send, const FirmwareImage& image) {
  const CommandRow& command = send.command();
  Tickets& tickets = tickets_.of(command.device);
  Bytes& text =
      tickets.newest[name_in(command.device, command.id) + '/' + image.name + '/' + image.version];
  const auto known = tickets.by_text.find(text);
  if (known != tickets.by_text.end() && known->second.image == image &&
      known->second.expires_at > context_.store_now + ticket_lifetime / 2)
    return text;
  text = encode_hex(static_cast<char>(cluster::lane_of(command.device)) +
                    random_bytes(ticket_secret_bytes));
  tickets.by_text[text] = {command.device, command.id, image, context_.store_now + ticket_lifetime};
  return text;
}

Bytes LaneFirmware::url_of(BytesView ticket) const {
  Bytes url = context_.settings.fleet.firmware_url;
  if (!url.ends_with('/')) url.push_back('/');
  return url.append(download_path).append("/").append(ticket);
}

std::optional<FirmwareImage> LaneFirmware::redeem(LaneState& lane, BytesView text) const {
  const auto& tickets = tickets_[lane.lane()].by_text;
  const auto found = tickets.find(text);
  if (found == tickets.end() || found->second.expires_at <= context_.store_now) return std::nullopt;
  const Ticket& ticket = found->second;
  const CommandRow* const command = commands_.latest(lane, ticket.device, ticket.command);
  if (command == nullptr || !send_of(decide_step(lane, *command, FirmwareRequest::Step::download)))
    return std::nullopt;
  return ticket.image;
}

Bytes LaneFirmware::fill_placeholders(const verdict::Send& send, BytesView document) {
  if (!context_.settings.fleet.fills_job_urls) return Bytes{document};
  Bytes filled;
  std::size_t from = 0;
  for (std::size_t count = 0; count < placeholders_max; ++count) {
    const std::optional<JobPlaceholder> found = find_job_placeholder(document, from);
    if (!found) break;
    // The download code of AWS's SDK for embedded C follows no redirect.
    filled.append(document.substr(from, found->at - from))
        .append(url_of(issue(send, found->image)))
        .append("?redirect=false");
    from = found->at + found->size;
  }
  return filled.append(document.substr(from));
}

bool LaneFirmware::serve(const hop::StreamAppend& append) {
  const storage::MessageView& message = append.message.message->view();
  if (context_.settings.fleet.firmware_url.empty() ||
      message.topic != firmware_topic(append.key, "request"))
    return false;
  answer(context_.led(append.lane), append.key,
         parse_firmware_request(message.payload).value_or(FirmwareRequest{}));
  context_.units.accept(append.reply);
  return true;
}

void LaneFirmware::answer(LaneState& lane, const Bytes& device, const FirmwareRequest& request) {
  const Presence* const presence = clients_.find(device);
  if (presence == nullptr) return;
  const bool installs = request.step == FirmwareRequest::Step::install;
  JsonObjectWriter out;
  out.text("id", request.id);
  out.text("step", installs ? "install" : "download");
  out.text("token", request.token);
  const CommandRow* const stored = lane.ledger().find(device, request.id);
  const CommandRow* const command = commands_.latest(lane, device, request.id);
  const auto image = stored != nullptr ? image_of(*stored) : std::nullopt;
  if (!image) {
    out.text("answer", "stop");
    out.text("reason", request.id.empty()
                           ? R"(the request must look like {"id":"ID","step":"download"})"
                           : "there is no such firmware command");
  } else if (const auto decided = decide_step(lane, *command, request.step); !send_of(decided)) {
    add_refusal(out, decided, *command);
  } else if (!installs) {
    const Bytes& ticket = issue(std::get<verdict::Send>(decided), *image);
    const StoreMillis expires_at = tickets_[lane.lane()].by_text.at(ticket).expires_at;
    out.text("answer", "go");
    out.text("url", url_of(ticket));
    out.number("expires_s", (expires_at - context_.store_now) / 1000);
  } else if (state_of(*stored) != CommandState::running) {
    starting_[lane.lane()][name_in(device, request.id)] = request;
    return commands_.step(lane, device, request.id, CommandState::running, true);
  } else {
    out.text("answer", "go");
  }
  replies_.add(device, {firmware_topic(device, "response"), out.finish(), presence->connection});
}

CommandDelay LaneFirmware::explain_delay(const CommandRow& command) const {
  if (!progresses_while_accepted(command) || state_of(command) != CommandState::accepted) return {};
  LaneState& lane = context_.led(cluster::lane_of(command.device));
  const CommandVerdict decided = decide_step(lane, command, FirmwareRequest::Step::install);
  if (waits_for(decided, {verdict::Wait::Reason::guard}))
    return {CommandReason::waiting_for_guard,
            "It may not install now: " + std::get<verdict::Wait>(decided).guard_failure + "."};
  const Bytes prefix = name_in(command.device, command.id) + '/';
  const auto& newest = tickets_[lane.lane()].newest;
  const auto ticket = newest.lower_bound(prefix);
  if (ticket != newest.end() && ticket->first.starts_with(prefix))
    return {CommandReason::no_reply,
            "The device has an address for the file, and has not begun to install."};
  return {CommandReason::no_reply,
          "The device has not asked for the file lately. An ACL must let it write and read " +
              firmware_topic(command.device, "#") + "."};
}

void LaneFirmware::on_report(const hop::StreamAppend& report, const ReportHead& head) {
  // A will has the values of its CONNECT.
  const storage::MessageView& message = report.message.message->view();
  if (!message.is_will()) versions_.on_report(report.key, message.payload, head);
}

// The device's next report need not wait for the commit.
void LaneFirmware::on_command_written(LaneState& /*lane*/, const CommandRow& command,
                                      UnitDraft& /*unit*/) {
  if (command.name == firmware_command && state_of(command) == CommandState::succeeded)
    versions_.on_success(command);
}

// After a failed write, the device gets no answer and asks again.
void LaneFirmware::on_command_settled(LaneState& lane, const CommandRow& command, bool has_failed) {
  auto& starting = starting_[lane.lane()];
  if (starting.empty() || (!has_failed && state_of(command) < CommandState::running)) return;
  const auto waiting = starting.extract(name_in(command.device, command.id));
  if (waiting && !has_failed && context_.decides(lane.lane()))
    answer(lane, Bytes{command.device}, waiting.mapped());
}

// One lane a tick, so that a large rollout stalls no client.
void LaneFirmware::on_tick() {
  swept_ = static_cast<LaneId>((swept_ + 1) % cluster::lane_count);
  if (!context_.decides(swept_)) return;
  versions_.sweep(swept_);
  Tickets& tickets = tickets_[swept_];
  std::erase_if(tickets.by_text,
                [&](const auto& each) { return each.second.expires_at <= context_.store_now; });
  std::erase_if(tickets.newest,
                [&](const auto& each) { return !tickets.by_text.contains(each.second); });
}

}  // namespace naru::broker
