"""naru-agent runs a device's commands and sends its readings.

Start reading at link.py for the MQTT side, and at commands.py for the rules of a command.
firmware.py has the steps of a firmware update.
"""
